// What happens to the cluster while it is under load.
import assert from "node:assert/strict";
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";
import { countCounters, DATABASES, sessionKey } from "./data_set.ts";
import { type Deployment, poll } from "./deployment.ts";
import { DATA_PREFIX, EXPIRING_PREFIX, writeExpiring } from "./fill.ts";
import { connect, type Load } from "./load.ts";
import type { Options } from "./options.ts";
import type { PhaseControl, Recorder } from "./recorder.ts";

const REPLICATION_FACTOR = 3;
/** Keys that come and go are stored for a moment after they have expired. */
const CHURN_MARGIN = 1.05;
const NEWLINE = 0x0a;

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
  limited("restart", restart),
  limited("join", join),
  limited("leave", leave),
  { name: "expire", run: expire },
];

function limited(name: string, work: (bench: Bench, control: PhaseControl) => Promise<void>) {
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

/** Only counts the lines, because parsing them would delay the load, which shares this thread. */
async function exportAll({ deployment, options }: Bench, { signal }: PhaseControl): Promise<void> {
  const request = get(`${deployment.seed.url}/export?prefix=${DATA_PREFIX}`, { signal });
  // `once()` or the response reports the failure.
  request.on("error", () => undefined);
  const [response] = (await once(request, "response")) as [IncomingMessage];
  assert(response.statusCode === 200, `The export has the status ${response.statusCode}`);

  let lineCount = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    for (let at = chunk.indexOf(NEWLINE); at >= 0; at = chunk.indexOf(NEWLINE, at + 1)) {
      lineCount++;
    }
  }
  // The header and the trailer are not entries.
  checkCount(lineCount - 2, options);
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
    await setTimeout(expiresAt - Date.now(), undefined, { signal });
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
      const keyCount = countKeys(options) + CHURN_MARGIN * churnCount;
      return storedCount <= Math.min(REPLICATION_FACTOR, nodes.length) * keyCount;
    });
    const value = await deployment.seed.client.get(EXPIRING_PREFIX + sessionKey(0), { signal });
    assert(value === undefined, "An expired key still has a value");
  });
}

function waitUntilReady(node: NodeProcess, signal: AbortSignal): Promise<void> {
  return poll(signal, async () => {
    node.assertRunning();
    return (await node.client.readiness()).ready;
  });
}

function countKeys({ keys }: Options): number {
  return keys + countCounters(keys);
}

function checkCount(count: number, options: Options): void {
  assert(count === countKeys(options), `Found ${count} keys instead of ${countKeys(options)}`);
}
