// What a job waits for. Redis runs the commands of a connection one at a time, but here each takes
// a round trip to the replicas, so they overlap wherever no reply can reveal it:
//
//   - Jobs without a common key run concurrently.
//   - The jobs that are waiting for a key form a group, and run together, in order. That lets a
//     pipeline on a hot key share its round trips. Jobs on several keys do likewise, but apart from
//     those on one, which would otherwise become costlier.
//   - A *barrier*, such as a command on whole databases, waits for all earlier commands, and all
//     later ones wait for it.
import { InFlightMap, Semaphore } from "@dnd/async";
import type { Job, JobResult } from "./job.ts";
import { runJobs } from "./operation.ts";

/** Limits the concurrent operations of one connection, so that it cannot crowd out the others. */
export const MAX_CONCURRENT_OPERATIONS = 64;

/** Jobs on several keys share an operation only while they are this small together. */
const MAX_SHARED = { keys: 1000, inputBytes: 1024 * 1024 };

/** Jobs that wait together. */
interface Group {
  jobs: Job[];
  keyCount: number;
  inputBytes: number;
  /** Whether more jobs may still join. */
  isOpen: boolean;
  /** Never rejects. */
  ended: Promise<unknown>;
}

export class Scheduler {
  readonly #slots = new Semaphore(MAX_CONCURRENT_OPERATIONS);
  /** The newest unfinished group of each key, since the last barrier. */
  readonly #groups = new InFlightMap<string, Group>();
  #barrier: Promise<unknown> = Promise.resolve();

  /** Resolves to the result of a job, and rejects if the store fails. */
  submit(job: Job): Promise<JobResult> {
    const earlier: Group[] = [];
    for (const key of job.keys) {
      const newest = this.#groups.get(key);
      if (newest !== undefined && newest !== earlier.at(-1)) {
        earlier.push(newest);
      }
    }

    const sole = earlier.length === 1 ? earlier[0] : undefined;
    const group = sole !== undefined && mayJoin(sole, job) ? sole : this.#open(earlier);
    for (const key of job.keys) {
      if (group !== sole || this.#groups.get(key) !== group) {
        this.#groups.set(key, group);
        group.keyCount++;
      }
    }
    group.inputBytes += job.inputBytes;
    group.jobs.push(job);
    return job.result;
  }

  /**
   * Runs a barrier: after everything that has been submitted, and before anything that will be.
   *
   * @param task gets a scheduler for its own jobs, which in this one would wait for the task
   */
  exclusively<T>(task: (scheduler: Scheduler) => Promise<T>): Promise<T> {
    const earlier = new Set(Array.from(this.#groups, ([, { ended }]) => ended));
    this.#groups.clear();

    const result = Promise.all([this.#barrier, ...earlier]).then(() => task(new Scheduler()));
    // The caller handles a failure. Later commands only need to know that the task has ended.
    this.#barrier = result.then(ignore, ignore);
    return result;
  }

  #open(earlier: readonly Group[]): Group {
    const ready =
      earlier.length > 1
        ? Promise.all(earlier.map(({ ended }) => ended))
        : (earlier[0]?.ended ?? this.#barrier);
    const group: Group = { jobs: [], keyCount: 0, inputBytes: 0, isOpen: true, ended: ready };
    group.ended = this.#run(group, ready);
    return group;
  }

  /** Even a group that is ready does not start in this tick, so that its pipeline can join it. */
  async #run(group: Group, ready: Promise<unknown>): Promise<void> {
    await ready;
    if (!this.#slots.tryAcquire()) {
      await this.#slots.acquire();
    }

    group.isOpen = false;
    await runJobs(group.jobs);
    this.#slots.release();
    for (const { keys } of group.jobs) {
      for (const key of keys) {
        if (this.#groups.get(key) === group) {
          this.#groups.delete(key);
        }
      }
    }
  }
}

function ignore(): void {}

/** @param group the newest of each key of the job that has one */
function mayJoin({ isOpen, jobs, keyCount, inputBytes }: Group, job: Job): boolean {
  const first = jobs[0] as Job;
  if (!isOpen || first.needsVersions || job.needsVersions) {
    return false;
  }
  if (keyCount === 1 || job.keys.length === 1) {
    return keyCount === job.keys.length;
  }
  // A read that is composed with a write would hold up other clients' commands on its keys.
  return (
    (first.kind === "read") === (job.kind === "read") &&
    keyCount + job.keys.length <= MAX_SHARED.keys &&
    inputBytes + job.inputBytes <= MAX_SHARED.inputBytes
  );
}
