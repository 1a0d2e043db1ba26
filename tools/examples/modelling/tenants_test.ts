import { rejects } from "node:assert/strict";
import { type Client, DndError, serializeExport } from "@dnd/client";
import { Cluster, DEADLINE_MS, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import * as fc from "fast-check";
import { FEW_RUNS, oddText } from "./_test_arbitraries.ts";
import { readAll, useCluster } from "./_test_cluster.ts";
import { audit } from "./audit.ts";
import { book } from "./bookings.ts";
import { key, readPage } from "./keys.ts";
import { migrate } from "./migrate.ts";
import { once } from "./once.ts";
import { attempt, enqueue, type Handler, type Job } from "./queue.ts";
import { createTenant, deleteTenant, forTenant, type Store } from "./tenants.ts";
import { saveUser } from "./users.ts";
import { work } from "./worker.ts";

const POLICY = { leaseMs: 3_600_000, retryMs: 1, maxAttempts: 5 };

const record: Handler = async () => (tx) => audit(tx, "jobs", { action: "ran" });

const readJobs = async (store: Store) => (await readPage<Job>(store, "jobs/", 100)).items;

/** Uses every recipe, always with the same ids, and returns what the caller learns. */
async function useRecipes(store: Store): Promise<unknown[]> {
  const isFirst = await once(store, "request", async (tx) => {
    await saveUser(tx, { id: "7", email: "jack@example.com", teams: ["sales"] });
    await audit(tx, "users/7", { action: "sign-up" });
    tx.put("users/8", { id: "8", email: "jill@example.com", team: "sales" });
    enqueue(tx, "Welcome");
  });
  await migrate(store);
  const isBooked = await book(store, { id: crypto.randomUUID(), room: "a", startMs: 1, endMs: 2 });
  const first = await readPage(store, "teams/", 1);
  const second = await readPage(store, "teams/", 1, first.next);
  return [isFirst, isBooked, ...[...first.items, ...second.items].map((item) => item.key)];
}

const RESULTS = [true, true, "teams/sales/7", "teams/sales/8"];

describe("Tenants, on three nodes", function () {
  const { client } = useCluster(this);

  async function create(id: string, dnd = client()): Promise<Store> {
    await createTenant(dnd, id);
    return forTenant(dnd, id);
  }

  const readEverything = () => readAll(client(), "");

  beforeEach(() => client().deletePrefix("tenants/"));

  it("share no key, and each is deleted as one", async () => {
    const ids = fc.uniqueArray(oddText, { minLength: 2, maxLength: 2 });

    const property = fc.asyncProperty(ids, async ([kept = "", deleted = ""]) => {
      expect(await useRecipes(await create(kept))).to.deep.equal(RESULTS);
      const before = await readEverything();
      expect(await readAll(client(), key("tenants", kept, ""))).to.deep.equal(before);

      expect(await useRecipes(await create(deleted))).to.deep.equal(RESULTS);
      await deleteTenant(client(), deleted);

      expect(await readEverything()).to.deep.equal(before);
      await deleteTenant(client(), kept);
    });
    const examples: [string[]][] = [[["a/users", "a"]], [["a", ""]]];
    await fc.assert(property, { ...FEW_RUNS, numRuns: 5, examples });
  });

  it("show their transactions only the keys of the tenant, without its prefix", async () => {
    const store = await create("acme");

    await store.transact((tx) => {
      ["n/a", "n/b", "n/c", "n/d", "n/e", "n/f"].forEach((name) => tx.put(name, { n: 1 }));
      tx.patch("n/b", { n: 2 });
      tx.touch("n/b", { ttlMs: POLICY.leaseMs });
      tx.delete("n/c");
    });

    await store.transact(async (tx) => {
      const range = { start: "n/b", end: "n/f", limit: 2 };
      const first = await tx.list(range, { guard: "guard" });
      const second = await tx.list({ ...range, cursor: first.cursor }, { guard: "guard" });
      const listed = [...first.items, ...second.items].map((item) => item.key);
      expect(listed).to.deep.equal(["n/b", "n/d", "n/e"]);

      const entry = await tx.entry("n/b");
      expect(entry).to.deep.include({ key: "n/b", value: { n: 2 } });
      expect(entry).to.have.property("expiresAt");
    });
  });

  it("watch one key by its name without the prefix", async () => {
    const store = await create("acme");
    await store.transact((tx) => tx.put("a", 1));
    const signal = AbortSignal.timeout(DEADLINE_MS);

    let first: unknown;
    for await (const change of store.watch({ key: "a", initial: true, values: true, signal })) {
      first = change;
      break;
    }

    expect(first).to.include({ key: "a", value: 1 });
  });

  it("refuse a key that is no text, as the client does", async () => {
    const store = await create("acme");

    const putting = store.transact((tx) => tx.put(undefined as unknown as string, 1));

    await rejects(putting, DndError);
  });

  it("refuse every call if they do not exist", async () => {
    const store = forTenant(client(), "typo");
    const signal = AbortSignal.timeout(DEADLINE_MS);

    await rejects(
      once(store, "request", (tx) => tx.put("a", 1)),
      /typo/,
    );
    await rejects(migrate(store), /typo/);
    await rejects(readPage(store, "users/", 1), /typo/);
    const changes = store.watch({ initial: true, values: true, signal });
    await rejects(Array.fromAsync(changes), /typo/);
    expect(await readEverything()).to.have.property("size", 0);
  });

  it("lose their queued and running jobs when they are deleted, even if created again", async () => {
    const store = await create("acme");
    await store.transact((tx) => [enqueue(tx, "running"), enqueue(tx, "queued")]);
    const [running, queued] = (await readJobs(store)).map(({ value }) => value);
    const replaceTenant: Handler = async (job, signal) => {
      await deleteTenant(client(), "acme");
      await createTenant(client(), "acme");
      return record(job, signal);
    };

    expect(await attempt(store, running as Job, replaceTenant, POLICY)).to.equal("discarded");
    expect(await attempt(store, queued as Job, record, POLICY)).to.equal("skipped");
    expect((await readPage(store, "audit", 1)).items).to.deep.equal([]);
  });

  it("leave no key if a job ends between the list of their keys and the deletes", async () => {
    const store = await create("acme");
    await store.transact((tx) => enqueue(tx, "running"));
    const [job] = await readJobs(store);
    const [started, listed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const handle: Handler = async (job, signal) => {
      started.resolve();
      await listed.promise;
      return record(job, signal);
    };
    const ended = Promise.allSettled([attempt(store, job?.value as Job, handle, POLICY)]);
    const slow: Client = {
      ...client(),
      async deletePrefix(prefix) {
        const keys = [...(await readAll(client(), prefix)).keys()];
        listed.resolve();
        await ended;
        return (await Promise.all(keys.map((name) => client().delete(name)))).length;
      },
    };

    await started.promise;
    await deleteTenant(slow, "acme");

    expect(await readEverything()).to.have.property("size", 0);
  });

  it("leave no key if they are deleted under workers whose jobs enqueue more", async () => {
    const store = await create("acme");
    await store.transact((tx) => Array.from({ length: 8 }, () => enqueue(tx, "first")));
    const stop = new AbortController();
    let runCount = 0;
    const chain: Handler = async (job) => {
      runCount++;
      return async (tx) => {
        await audit(tx, job.id, {});
        enqueue(tx, "next");
      };
    };
    const options = { signal: stop.signal, onError: () => {} }; // Calls fail after the delete.
    const workers = [1, 2].map((index) => work(forTenant(client(index), "acme"), chain, options));

    try {
      await waitUntil("the workers are busy", () => runCount > 12);
      await deleteTenant(client(), "acme");
    } finally {
      stop.abort();
      await Promise.all(workers);
    }

    expect(await readEverything()).to.have.property("size", 0);
  });

  it("go on in another cluster that has imported their prefix @slow", async () => {
    await useRecipes(await create("acme"));
    await using cluster = new Cluster({ flags: ["--log-level=error"] });
    const { client: target } = await cluster.addNode();

    await target.import(serializeExport(client().export({ prefix: "tenants/acme/" })));

    const store = forTenant(target, "acme");
    const [job] = await readJobs(store);
    expect(await once(store, "request", () => {})).to.equal(false);
    expect(await attempt(store, job?.value as Job, record, POLICY)).to.equal("completed");
  });
});
