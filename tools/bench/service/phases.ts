// What happens to the cluster while it is under load.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";
import { exportEntries, restoreSnapshot, saveSnapshot } from "./backup.ts";
import { countCounters, DATABASES, sessionKey } from "./data_set.ts";
import { type Deployment, poll, waitUntilReady } from "./deployment.ts";
import { EXPIRING_PREFIX, writeExpiring } from "./fill.ts";
import { connect, type Load } from "./load.ts";
import type { Options } from "./options.ts";
import type { PhaseControl, Recorder } from "./recorder.ts";

const REPLICATION_FACTOR = 3;
/** Keys that come and go are stored for a moment after they have expired. */
const CHURN_MARGIN = 1.05;

export interface Bench {
  deployment: Deployment;
  load: Load;
  recorder: Recorder;
  options: Options;
}

export const PHASES = [
  { name: "steady", run: steady },
  limited("dbsize", dbsize),
  limited("export", exportAll),
  limited("save", ({ deployment }, control) => saveSnapshot(deployment, control)),
  limited("restore", ({ deployment }, control) => restoreSnapshot(deployment, control)),
  limited("restart", restart),
  limited("join", join),
  limited("leave", leave),
  { name: "expire", run: expire },
];

export function limited(
  name: string,
  work: (bench: Bench, control: PhaseControl) => Promise<void>,
) {
  const run = (bench: Bench) => bench.recorder.measure(name, (control) => work(bench, control));
  return { name, run };
}

async function steady({ recorder, options }: Bench): Promise<void> {
  const wait = () => setTimeout(1000 * options.steadySeconds);
  await recorder.measure("steady", wait, { hasTimeLimit: false });
}

async function dbsize({ deployment, options }: Bench, { signal }: PhaseControl): Promise<void> {
  checkCount(await countDatabase(deployment, DATABASES.permanent, signal), options);
}

async function countDatabase(
  { seed }: Deployment,
  database: number,
  signal: AbortSignal,
): Promise<number> {
  const connection = connect(seed, database);
  const disconnect = () => connection.disconnect();
  signal.addEventListener("abort", disconnect);
  try {
    return await connection.dbsize();
  } finally {
    signal.removeEventListener("abort", disconnect);
    disconnect();
  }
}

async function exportAll({ deployment, options }: Bench, control: PhaseControl): Promise<void> {
  checkCount(await exportEntries(deployment, control), options);
}

async function restart({ deployment, load }: Bench, { signal, mark }: PhaseControl): Promise<void> {
  const node = deployment.members.at(-1) as NodeProcess;
  // No store could save the commands on the victim's own connections, so move its clients first.
  // With peers, it still crashes in the middle of its work as a replica.
  await load.drain(node);
  signal.throwIfAborted();

  mark("killed");
  await node.kill();
  await node.start();
  mark("listening");
  await waitUntilReady(node, signal);
}

async function join({ deployment }: Bench, { signal, mark }: PhaseControl): Promise<void> {
  await deployment.startExtra();
  await waitUntilReady(deployment.extra, signal);
  mark("ready");
  await poll(signal, () => deployment.isSettled());
}

async function leave(
  { deployment, options }: Bench,
  { signal, mark }: PhaseControl,
): Promise<void> {
  deployment.extra.assertRunning();
  await deployment.extra.client.leave({ signal, timeoutMs: 2000 * options.limitSeconds });
  mark("left");
  await deployment.extra.exited();
  await poll(signal, () => deployment.isSettled());
}

/** Lasts from the expiry time until every replica has removed the values. */
async function expire({ deployment, recorder, options }: Bench): Promise<void> {
  const isPrepared = await recorder.measure("pre-expire", async ({ signal, mark }) => {
    const expiresAt = await writeExpiring(deployment, options.expiringKeys, signal);
    mark("written");
    await setTimeout(Math.max(0, expiresAt - Date.now()), undefined, { signal });
  });
  if (!isPrepared) {
    return;
  }

  await recorder.measure("expire", async ({ signal }) => {
    let previousCount = Infinity;
    await poll(signal, async () => {
      const nodes = await Promise.all(deployment.running.map(({ client }) => client.cluster()));
      const storedCount = nodes.reduce((sum, { keys }) => sum + keys, 0);
      const isFalling = storedCount < previousCount;
      previousCount = storedCount;
      // Counting the keys that come and go takes a scan, which would slow the removal down.
      if (isFalling) {
        return false;
      }

      const churnCount =
        options.workload === "uniform"
          ? 0
          : await countDatabase(deployment, DATABASES.churn, signal);
      const keyCount =
        countKeys(options) + (deployment.manifest.missed ?? 0) + CHURN_MARGIN * churnCount;
      return storedCount <= Math.min(REPLICATION_FACTOR, nodes.length) * keyCount;
    });
    const value = await deployment.seed.client.get(EXPIRING_PREFIX + sessionKey(0), { signal });
    assert(value === undefined, "An expired key still has a value");
  });
}

function countKeys({ keys }: Options): number {
  return keys + countCounters(keys);
}

function checkCount(count: number, options: Options): void {
  assert(count === countKeys(options), `Found ${count} keys instead of ${countKeys(options)}`);
}
