import { rejects } from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once as onceEmitted } from "node:events";
import { join } from "node:path";
import process from "node:process";
import { inspect } from "node:util";
import { type Client, DndError } from "@dnd/client";
import { DEADLINE_MS, eventually, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import * as fc from "fast-check";
import { FEW_RUNS, oddJson, parseExactly } from "./_test_arbitraries.ts";
import { readAll, useCluster } from "./_test_cluster.ts";
import type { WorkerSettings } from "./_test_worker.ts";
import { key } from "./keys.ts";
import { once } from "./once.ts";
import { attempt, cancel, enqueue, type Handler, type Job } from "./queue.ts";
import { work, type WorkOptions } from "./worker.ts";

const WORKER_PATH = join(import.meta.dirname, "_test_worker.ts");
const HOUR_MS = 3_600_000;

const POLICY = { leaseMs: HOUR_MS, retryMs: 1, maxAttempts: 5 };

const range = (length: number) => [...Array(length).keys()];

/** Counts the completions of each job, whose payload is a number. */
const count: Handler = async (job) => (tx) => tx.increment(key("done", job.payload as number));

describe("The job queue, on three nodes", function () {
  const { nodes, client, crash } = useCluster(this);
  const processes: ChildProcess[] = [];
  const workers: Promise<unknown>[] = [];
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

  it("keeps a payload exactly through claims, retries and death, whatever the handler does to it", async () => {
    const property = fc.asyncProperty(oddJson, async (json) => {
      const id = await client().transact((tx) => enqueue(tx, parseExactly(json)));
      const payloads: string[] = [];
      const spoil: Handler = async (job) => {
        payloads.push(JSON.stringify(job.payload));
        (job.payload as unknown[]).length = 0;
        job.attempts = 0;
        throw new Error("Half of \ud83d");
      };

      for (const outcome of ["failed", "failed", "dead"]) {
        const [job] = await readJobs();
        const policy = { ...POLICY, maxAttempts: 2 };
        expect(await attempt(client(), job as Job, spoil, policy)).to.equal(outcome);
      }

      expect(payloads).to.deep.equal([json, json]);
      const dead = await client().get<Uint8Array>(key("dead-jobs", id), { raw: true });
      expect(JSON.stringify((parseExactly(dead) as Job).payload)).to.equal(json);
    });
    await fc.assert(property, FEW_RUNS);
  });

  it("takes any delay that gives an exact time, and names any other", async () => {
    for (const delayMs of [1500.5, -1, -(2 ** 50), 2 ** 50]) {
      const earliestMs = Date.now() + delayMs;
      const id = await add(0, delayMs);
      const job = (await readJobs()).find((job) => job.id === id);
      expect(job?.dueMs).to.be.within(earliestMs, Date.now() + delayMs + 1);
    }
    for (const delayMs of [NaN, Infinity, 1e18, "5", new Date(0)]) {
      await rejects(add(0, delayMs as number), (error: Error) =>
        new RegExp(`delayMs.*${RegExp.escape(inspect(delayMs))}`).test(error.message),
      );
    }
  });

  it("refuses an option with which a worker would hang or lose its jobs, and names it", async () => {
    const invalid = {
      concurrency: [0, NaN],
      leaseMs: [0, 1500.5, 2 ** 31, "30000"],
      retryMs: [-1, Infinity],
      maxAttempts: [0, NaN],
      tickMs: [NaN, 2 ** 31],
    };
    for (const [name, values] of Object.entries(invalid)) {
      for (const value of values) {
        const working = work(client(), count, { [name]: value, signal: AbortSignal.abort() });
        await rejects(working, { name: "RangeError", message: new RegExp(name) });
      }
    }
  });

  it("retries a job that has failed more than a thousand times", async () => {
    const id = await add(0);
    await client().patch(key("jobs", id), { attempts: 2_000 });
    const [job] = await readJobs();
    const policy = { ...POLICY, retryMs: 0, maxAttempts: Infinity };

    await attempt(client(), job as Job, () => Promise.reject(new Error("Again")), policy);

    expect((await readJobs())[0]?.dueMs).to.be.at.most(Date.now());
  });

  it("cancels only the job with the id, and says whether there was one", async () => {
    const [id] = [await add(0), await add(1)];
    const job = (await readJobs()).find((job) => job.id === id);
    const cancelJob = () => client().transact((tx) => cancel(tx, id));

    expect([await cancelJob(), await cancelJob()]).to.deep.equal([true, false]);

    expect(await attempt(client(), job as Job, count, POLICY)).to.equal("skipped");
    expect((await readJobs()).map(({ payload }) => payload)).to.deep.equal([1]);
  });

  it("discards the writes of a job that is cancelled while it runs, and reports that", async () => {
    const errors: unknown[] = [];
    const handle: Handler = async (job, signal) => {
      await client().transact((tx) => cancel(tx, job.id));
      return count(job, signal);
    };
    startWorker(handle, { onError: (error) => errors.push(error) });

    const id = await add(0);
    await waitUntil("the worker has reported", () => errors.length > 0);

    expect(String(errors[0])).to.include(id);
    await expectEachCompletedOnce(0);
  });

  it("does not claim a job by an outdated copy, whose lease has become a retry", async () => {
    await add(0);
    const [job] = await readJobs();
    let leased: Job | undefined;
    const fail: Handler = async (job) => {
      leased = job;
      throw new Error("Later");
    };
    await attempt(client(), job as Job, fail, { ...POLICY, leaseMs: 1, retryMs: HOUR_MS });

    expect(await attempt(client(), leased as Job, count, POLICY)).to.equal("skipped");
  });

  it("runs a job again whose handler hangs beyond its lease", async () => {
    const hang = Promise.withResolvers<void>();
    const handle: Handler = (job, signal) =>
      job.attempts === 1 ? hang.promise : count(job, signal);
    startWorker(handle, { leaseMs: 300, maxAttempts: Infinity, onError: () => {} });

    await add(0);

    await expectEachCompletedOnce(1).finally(hang.resolve);
  });

  it("uses the default for an option that is undefined", async () => {
    const unset: object = { leaseMs: undefined };
    startWorker(count, unset);

    await add(0);

    await expectEachCompletedOnce(1);
  });

  it("completes a job whose handler returns something other than writes", async () => {
    const sendMail = () => Promise.resolve({ messageId: "1" });
    await add(0);
    const [job] = await readJobs();

    await attempt(client(), job as Job, sendMail as unknown as Handler, POLICY);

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
      expect(await lateWorker).to.equal(ending === "success" ? "discarded" : "failed");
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
