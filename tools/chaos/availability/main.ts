// Measures default writes on real processes during network faults. CONTRIBUTING.md describes it.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { parseArgs } from "node:util";
import {
  canCreateNamespaces,
  canFilterPackets,
  type Cluster,
  isIsolated,
  type NodeProcess,
  parsePositive,
  percentile,
  rerunIsolated,
  reportSkip,
  runProgram,
  select,
  waitUntilSettled,
} from "@dnd/harness";
import { createReportDirectory, NODES_OPTION, withCluster } from "../experiment.ts";
import { prepareRecoveryCheck, type Recovery, type RecoveryCheck } from "../recovery/check.ts";
import { type Call, Load } from "../recovery/load.ts";
import { HOT_KEY_STREAMS, NEW_KEY_UPDATES, type Stream } from "../recovery/streams.ts";
import { createOutages, type Outage } from "./outages.ts";
import { DIRECT_PUTS, findUnreadable } from "./puts.ts";
import { fetchPeerReport, type PeerReport, staysReady } from "./reports.ts";

/** Longer than the client's timeout, and than gossip takes to declare a member dead. */
const OUTAGE_MS = 12_000;
/** The first writes of an outage may wait until a silent replica counts as unavailable. */
const DETECTION_MS = 1_500;
const TARGET_P99_MS = 500;

const EXIT_TARGET_MISSED = 1;

interface Measurement {
  /** The writes that began within `DETECTION_MS`, and the later ones. */
  firstPuts: Call[];
  puts: Call[];
  stayedReady: boolean;
  /** What each running node reported at the end of the outage. */
  reports: PeerReport[];
  /** The acknowledged keys that some node could not read after the outage. */
  unreadableKeys: string[];
  recovery: Recovery;
}

async function measure(
  outage: Outage,
  { cluster, load, checkRecovery }: { cluster: Cluster; load: Load; checkRecovery: RecoveryCheck },
): Promise<Measurement> {
  const { nodes } = cluster;
  const { runningNodes } = outage;

  const isMeasured = (stream: Stream, home: NodeProcess) =>
    stream === DIRECT_PUTS && runningNodes.includes(home);

  await outage.begin();
  const [firstPuts, puts, readiness] = await Promise.all([
    load.record(DETECTION_MS, isMeasured),
    setTimeout(DETECTION_MS).then(() => load.record(OUTAGE_MS - DETECTION_MS, isMeasured)),
    Promise.all(runningNodes.map((node) => staysReady(node, OUTAGE_MS))),
  ]);
  const reports = await Promise.all(
    runningNodes.map((node) => fetchPeerReport(node, { outage, nodes })),
  );
  await outage.end();

  const keys = [...firstPuts, ...puts]
    .filter(({ error }) => error === undefined)
    .map(({ key }) => key);
  const [recovery, unreadable] = await Promise.all([
    checkRecovery(),
    Promise.all(nodes.map((node) => findUnreadable(node, keys))),
  ]);
  const unreadableKeys = [...new Set(unreadable.flat())];
  return {
    firstPuts,
    puts,
    stayedReady: readiness.every(Boolean),
    reports,
    unreadableKeys,
    recovery,
  };
}

/** Returns one row of the result table. */
function summarize(measurement: Measurement) {
  const { firstPuts, puts, stayedReady, reports, unreadableKeys, recovery } = measurement;
  const slowestFirstMs = Math.round(Math.max(...firstPuts.map(({ latencyMs }) => latencyMs)));
  const latenciesMs = puts.map(({ latencyMs }) => Math.round(latencyMs));

  const failed = [...firstPuts, ...puts].filter(({ error }) => error !== undefined).length;
  const inRing = reports.every(({ isRingCorrect }) => isRingCorrect);
  const inReadiness = reports.every(({ isReadinessCorrect }) => isReadinessCorrect);
  const isFast = slowestFirstMs < DETECTION_MS && percentile(latenciesMs, 0.99) < TARGET_P99_MS;
  const isAvailable = failed === 0 && isFast && stayedReady;

  return {
    puts: firstPuts.length + puts.length,
    failed,
    "first ms": slowestFirstMs,
    "p50 ms": percentile(latenciesMs, 0.5),
    "p99 ms": percentile(latenciesMs, 0.99),
    "max ms": percentile(latenciesMs, 1),
    ready: stayedReady,
    "in /ring": inRing,
    "in /health/ready": inReadiness,
    health: [...new Set(reports.map(({ health }) => health))].sort().join(", "),
    unreadable: unreadableKeys.length,
    recovered: recovery.hasRecovered,
    passed:
      isAvailable && inRing && inReadiness && unreadableKeys.length === 0 && recovery.hasRecovered,
  };
}

async function main(): Promise<number> {
  const { faults, nodes } = parseArgs({
    options: { faults: { type: "string" }, nodes: NODES_OPTION },
  }).values;
  const nodeCount = parsePositive("--nodes", nodes);

  if (!isIsolated()) {
    if (canCreateNamespaces() && canFilterPackets()) {
      return rerunIsolated();
    }
    reportSkip("this benchmark needs root on Linux, with iproute2 and nftables");
    return 0;
  }

  const logDirectory = createReportDirectory("availability");
  const rows: Record<string, ReturnType<typeof summarize>> = {};

  await withCluster({ nodeCount, logDirectory }, async (cluster) => {
    const outages = select(createOutages(cluster), faults);
    await using load = new Load(cluster, [DIRECT_PUTS, NEW_KEY_UPDATES, ...HOT_KEY_STREAMS]);
    const checkRecovery = await prepareRecoveryCheck(cluster, load);

    for (const outage of outages) {
      await waitUntilSettled(cluster.nodes);
      console.log(`Measuring ${outage.name}`);
      const measurement = await measure(outage, { cluster, load, checkRecovery });
      console.log(`The cluster is ${measurement.recovery.description}`);
      writeFileSync(join(logDirectory, `${outage.name}.json`), JSON.stringify(measurement));
      rows[outage.name] = summarize(measurement);
    }
  }).finally(() => console.table(rows));

  return Object.values(rows).every(({ passed }) => passed) ? 0 : EXIT_TARGET_MISSED;
}

await runProgram(main);
