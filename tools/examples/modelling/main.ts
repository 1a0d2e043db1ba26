// Signs a user up, and welcomes them in a job. DND_URL is the URL of a running node.
import { createClient } from "@dnd/client";
import { audit } from "./audit.ts";
import { once } from "./once.ts";
import { enqueue, type Handler } from "./queue.ts";
import { createTenant, forTenant } from "./tenants.ts";
import { saveUser } from "./users.ts";
import { work } from "./worker.ts";

const urls = [process.env["DND_URL"] ?? "http://127.0.0.1:6080"];
await using dnd = createClient({ urls });
await createTenant(dnd, "acme");
const acme = forTenant(dnd, "acme");

const requestId = crypto.randomUUID(); // Keep it to repeat the call.
await once(acme, requestId, async (tx) => {
  await saveUser(tx, { id: "7", email: "jack@example.com", teams: ["sales"] });
  await audit(tx, "users/7", { action: "sign-up" });
  enqueue(tx, "Welcome, Jack");
});

const stop = new AbortController();
const welcome: Handler = async (job) => {
  console.log(job.payload);
  stop.abort(); // Ends this example.
  return (tx) => audit(tx, "users/7", { action: "welcomed" });
};
await work(acme, welcome, { signal: stop.signal });
