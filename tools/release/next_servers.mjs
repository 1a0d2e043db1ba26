// Starts two servers of the Next.js application that compat_check.mjs has built in the working
// directory, and checks that they share their cache.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import process from "node:process";
import { createInterface } from "node:readline";
import { eventually } from "@dnd/harness";

async function startServer() {
  const args = ["node_modules/next/dist/bin/next", "start", "--hostname=127.0.0.1", "--port=0"];
  const server = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
  process.on("exit", () => server.kill("SIGKILL"));

  for await (const line of createInterface(server.stdout)) {
    const [url] = /http:\/\/127\.0\.0\.1:\d+/.exec(line) ?? [];
    if (url !== undefined) {
      return url;
    }
  }
  throw new Error("`next start` exited before it printed its URL");
}

async function readCachedId(url) {
  const page = await (await fetch(url)).text();
  return /<output>(.+?)</.exec(page)?.[1] ?? assert.fail(`The page has no id: ${page}`);
}

const [first, second] = await Promise.all([startServer(), startServer()]);

/** Waits until both servers show the same id, other than `outdatedId`. */
function readSharedId(outdatedId) {
  return eventually(async () => {
    const id = await readCachedId(first);
    assert.notEqual(id, outdatedId);
    assert.equal(await readCachedId(second), id);
    return id;
  });
}

for (const url of [first, second]) {
  assert.deepEqual(await (await fetch(`${url}/embedded`)).json(), ["hello", 506]);
}

let id = await readSharedId();
for (const target of [{ tag: "id" }, { path: "/" }]) {
  await fetch(`${second}/revalidate`, { method: "POST", body: JSON.stringify(target) });
  id = await readSharedId(id);
}
process.exit();
