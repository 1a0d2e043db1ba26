import { rejects } from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once as onceEmitted } from "node:events";
import { join } from "node:path";
import process from "node:process";
import { type Client, DndError } from "@dnd/client";
import { DEADLINE_MS, eventually, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { readAll, useCluster } from "./_test_cluster.ts";
import type { WorkerSettings } from "./_test_worker.ts";
import { key } from "./keys.ts";
import { once } from "./once.ts";
import { attempt, enqueue, type Handler, type Job } from "./queue.ts";
import { work, type WorkOptions } from "./worker.ts";

const WORKER_PATH = join(import.meta.dirname, "_test_worker.ts");
const HOUR_MS = 3_600_000;

const range = (length: number) => [...Array(length).keys()];

/** Counts the completions of each job, whose payload is a number. */
const count: Handler = async (job) => (tx) => tx.increment(key("done", job.payload as number));

describe("The job queue, on three nodes", function () {
  const { nodes, client, crash } = useCluster(this);
  const processes: ChildProcess[] = [];
  const workers: Promise<void>[] = [];
  let stop: AbortController;

  const readJobs = async (prefix = "jobs/") => [...(await readAll<Job>(client(), prefix)).values()];
  const add = (payload: number, delayMs = 0) =>
    client().transact((tx) => enqueue(tx, payload, delayMs));

  function startWorker(handle: Handler, options: Partial<WorkOptions> = {}, dnd = client()): void {
    workers.push(work(dnd, handle, { leaseMs: HOUR_MS, signal: stop.signal, ...options }));
  }

  function spawnWorker(settings: Omit<WorkerSettings, "urls">) {
    const argument = JSON.stringify({ urls: nodes.map(({ url }) => url), ...settings });
    const child = spawn(process.execPath, [WORKER_PATH, argument], {
      stdio: ["pipe", "pipe", "inherit"],
    });
    processes.push(child);
    return child;
  }

  async function expectEachCompletedOnce(jobCount: number): Promise<void> {
    await eventually(async () => {
      expect(await readJobs()).to.deep.equal([]);
      expect(await readAll(client(), "done/")).to.have.property("size", jobCount);
    });
    expect([...(await readAll(client(), "done/")).values()]).to.deep.equal(Array(jobCount).fill(1));
  }

  beforeEach(async () => {
    stop = new AbortController();
    await Promise.all(["jobs/", "dead-jobs/", "done/"].map((name) => client().deletePrefix(name)));
  });

  afterEach(async () => {
    stop.abort();
    processes.splice(0).forEach((child) => child.kill("SIGKILL"));
    await Promise.all(workers.splice(0));
  });

  it("has no job of a transaction that fails, and one of a function that runs twice", async () => {
    const failing = client().transact((tx) => {
      enqueue(tx, "failed");
      tx.increment("stock", { by: -1, min: 0 });
    });
    await rejects(failing, { code: "out-of-range" });

    await client().transact(async (tx) => {
      enqueue(tx, "repeated");
      if ((await tx.get("contended")) === undefined) {
        await client(1).put("contended", true);
      }
    });

    expect((await readJobs()).map(({ payload }) => payload)).to.deep.equal(["repeated"]);
  });

  it("wakes a worker by its watch", async () => {
    startWorker(count, { tickMs: HOUR_MS });

    // A watch can report a job before a claim can read it. Without ticks, that takes another job.
    await waitUntil("a job has run", async () => {
      await add(0);
      return (await readAll(client(), "done/")).size > 0;
    });
  });

  it("runs a delayed job once it is due", async () => {
    const dueMs = Date.now() + 700;
    const startTimes: number[] = [];
    startWorker(async () => void startTimes.push(Date.now()));

    await add(0, 700);
    await waitUntil("the job has run", () => startTimes.length > 0);

    expect(startTimes[0]).to.be.at.least(dueMs);
  });

  it("uses the default for an option that is undefined", async () => {
    const unset: object = { leaseMs: undefined };
    startWorker(count, unset);

    await add(0);

    await expectEachCompletedOnce(1);
  });

  it("completes a job whose handler returns something other than writes", async () => {
    const sendMail = () => Promise.resolve({ messageId: "1" });
    const policy = { leaseMs: HOUR_MS, retryMs: 1, maxAttempts: 5 };
    await add(0);
    const [job] = await readJobs();

    await attempt(client(), job as Job, sendMail as unknown as Handler, policy);

    expect(await readJobs()).to.deep.equal([]);
  });

  it("runs no more jobs at once than its concurrency, and finishes them when stopped", async () => {
    await Promise.all(range(6).map((payload) => add(payload)));
    const gate = Promise.withResolvers<void>();
    let startedCount = 0;
    const handle: Handler = () => {
      startedCount++;
      return gate.promise;
    };

    startWorker(handle, { concurrency: 2 });
    await waitUntil("two jobs run", () => startedCount >= 2).finally(() => {
      stop.abort();
      gate.resolve();
    });
    await Promise.all(workers);

    expect((await readJobs()).map(({ attempts }) => attempts)).to.deep.equal([0, 0, 0, 0]);
  });

  it("retries a failing job after growing delays, and then keeps it as a dead letter", async () => {
    const startTimes: number[] = [];
    const fail: Handler = async () => {
      startTimes.push(Date.now());
      throw new Error("Mailbox full");
    };
    startWorker(fail, { retryMs: 200, maxAttempts: 3, tickMs: 10 });

    await add(7);
    await waitUntil("the job is dead", async () => (await readJobs("dead-jobs/")).length > 0);

    const [first = 0, second = 0, third = 0] = startTimes;
    expect(startTimes).to.have.length(3);
    expect(second - first).to.be.at.least(200);
    expect(third - second).to.be.at.least(400);
    const [dead] = await readJobs("dead-jobs/");
    expect(dead).to.include({ payload: 7, attempts: 3, error: "Error: Mailbox full" });
    await eventually(async () => expect(await readJobs()).to.deep.equal([]));
  });

  for (const ending of ["success", "failure"]) {
    it(`discards the ${ending} of a worker whose job another has claimed`, async () => {
      const policy = { leaseMs: 1, retryMs: 1, maxAttempts: 5 };
      await add(0);
      const [job] = await readJobs();

      // The second worker is still running the job when the first one ends.
      const lateHandler: Handler = async (leased) => {
        const claimed = Promise.withResolvers<void>();
        const second: Handler = async (...args) => {
          claimed.resolve();
          await lateWorker;
          return count(...args);
        };
        workers.push(attempt(client(1), leased, second, policy));
        await claimed.promise;
        if (ending === "failure") {
          throw new Error("Too late");
        }
        return (tx) => tx.increment(key("done", "late"));
      };
      const lateWorker = attempt(client(), job as Job, lateHandler, policy);
      await lateWorker;
      await Promise.all(workers);

      expect(await readJobs()).to.deep.equal([]);
      expect([...(await readAll(client(), "done/"))]).to.deep.equal([[key("done", 0), 1]]);
    });
  }

  it("completes each job once if commits have unknown outcomes, and a watch fails", async () => {
    const lost = new DndError("timeout", "The response was lost", { outcome: "unknown" });
    let callCount = 0;
    let watchCount = 0;
    const unreliable: Client = {
      ...client(),
      async transact(fn) {
        // A fifth of the calls fail before their commit, and another fifth after it.
        const turn = callCount++ % 5;
        if (turn === 0) {
          throw lost;
        }
        const result = await client().transact(fn);
        if (turn === 1) {
          throw lost;
        }
        return result;
      },
      watch: ((options) => {
        if (watchCount++ === 0) {
          throw new DndError("unreachable", "No node has started yet");
        }
        return client().watch(options);
      }) as Client["watch"],
    };
    await Promise.all(range(20).map((payload) => add(payload)));

    const policy = { leaseMs: 1_000, retryMs: 1, maxAttempts: Infinity };
    startWorker(count, { ...policy, onError: () => {} }, unreliable);

    await expectEachCompletedOnce(20);
  });

  it("goes on after all nodes have been killed in the middle of its jobs @slow", async () => {
    await Promise.all(range(20).map((payload) => add(payload)));
    const started = Promise.withResolvers<void>();
    const handle: Handler = (...args) => {
      started.resolve();
      return count(...args);
    };
    startWorker(handle, { concurrency: 4, leaseMs: 3_000, maxAttempts: 100, onError: () => {} });

    await started.promise;
    await Promise.all(nodes.map((node) => node.kill()));
    await Promise.all(nodes.map((node) => node.start()));
    await eventually(() => once(client(), "after-restart", (tx) => enqueue(tx, 20)));

    await expectEachCompletedOnce(21);
  });

  it("loses no job if workers and the node that they watch are killed, and a clock is wrong", async () => {
    const produce = (payloads: number[]) =>
      Promise.all(
        payloads.map((payload) =>
          eventually(() => once(client(payload), `job-${payload}`, (tx) => enqueue(tx, payload))),
        ),
      );

    async function killInTheMiddleOfAJob(): Promise<void> {
      const child = spawnWorker({ hangsAfter: 3 });
      await onceEmitted(child.stdout, "data", { signal: AbortSignal.timeout(DEADLINE_MS) });
      child.kill("SIGKILL");
    }

    await Promise.all([produce(range(30)), killInTheMiddleOfAJob(), killInTheMiddleOfAJob()]);

    // The worker whose clock is ahead takes jobs that the other is still running.
    spawnWorker({});
    spawnWorker({ clockOffsetMs: 5_000 });
    await waitUntil("the new workers are busy", async () => {
      return (await readAll(client(), "done/")).size > 6;
    });
    await Promise.all([produce(range(50).slice(30)), produce([50]).then(crash)]);
    await produce(range(60).slice(51));

    await expectEachCompletedOnce(60);
  });
});
