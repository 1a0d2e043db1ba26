// Measures plain writes on real processes during network faults. CONTRIBUTING.md describes it.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import {
  canCreateNamespaces,
  canFilterPackets,
  type Cluster,
  isIsolated,
  percentile,
  rerunIsolated,
  reportSkip,
  runProgram,
  select,
  waitUntilReady,
  waitUntilSettled,
} from "@dnd/harness";
import { createReportDirectory, withCluster } from "../experiment.ts";
import { findUnreadable, type Put, sendPuts } from "./load.ts";
import { createOutages, type Outage } from "./outages.ts";
import { fetchPeerReport, type PeerReport, staysReady } from "./reports.ts";

const WARM_UP_MS = 3_000;
/** Long enough to cover the time before and after gossip declares a member dead. */
const OUTAGE_MS = 12_000;
const TARGET_P99_MS = 500;

const EXIT_TARGET_MISSED = 1;

interface Measurement {
  puts: Put[];
  stayedReady: boolean;
  /** What each running node reported at the end of the outage. */
  reports: PeerReport[];
  /** The acknowledged keys that some node could not read after the outage. */
  unreadableKeys: string[];
}

async function measure(cluster: Cluster, outage: Outage): Promise<Measurement> {
  const { nodes } = cluster;
  const { name, runningNodes } = outage;

  await outage.begin();
  const [putsByNode, readiness] = await Promise.all([
    Promise.all(
      runningNodes.map((node) => sendPuts(node, { prefix: name, durationMs: OUTAGE_MS })),
    ),
    Promise.all(runningNodes.map((node) => staysReady(node, OUTAGE_MS))),
  ]);
  const reports = await Promise.all(
    runningNodes.map((node) => fetchPeerReport(node, { outage, nodes })),
  );
  await outage.end();
  await waitUntilReady(cluster.nodes);

  const puts = putsByNode.flat();
  const keys = puts.filter(({ error }) => error === undefined).map(({ key }) => key);
  const unreadable = await Promise.all(nodes.map((node) => findUnreadable(node, keys)));
  const unreadableKeys = [...new Set(unreadable.flat())];
  return { puts, stayedReady: readiness.every(Boolean), reports, unreadableKeys };
}

/** Returns one row of the result table. */
function summarize({ puts, stayedReady, reports, unreadableKeys }: Measurement) {
  const latenciesMs = puts.map(({ latencyMs }) => Math.round(latencyMs));

  const failed = puts.filter(({ error }) => error !== undefined).length;
  const inRing = reports.every(({ isRingCorrect }) => isRingCorrect);
  const inReadiness = reports.every(({ isReadinessCorrect }) => isReadinessCorrect);
  const isAvailable = failed === 0 && percentile(latenciesMs, 0.99) < TARGET_P99_MS && stayedReady;

  return {
    puts: puts.length,
    failed,
    "p50 ms": percentile(latenciesMs, 0.5),
    "p99 ms": percentile(latenciesMs, 0.99),
    "max ms": percentile(latenciesMs, 1),
    ready: stayedReady,
    "in /ring": inRing,
    "in /health/ready": inReadiness,
    health: [...new Set(reports.map(({ health }) => health))].sort().join(", "),
    unreadable: unreadableKeys.length,
    passed: isAvailable && inRing && inReadiness && unreadableKeys.length === 0,
  };
}

async function main(): Promise<number> {
  const { faults } = parseArgs({ options: { faults: { type: "string" } } }).values;

  if (!isIsolated()) {
    if (canCreateNamespaces() && canFilterPackets()) {
      return rerunIsolated();
    }
    reportSkip("this benchmark needs root on Linux, with iproute2 and nftables");
    return 0;
  }

  const logDirectory = createReportDirectory("availability");
  const rows: Record<string, ReturnType<typeof summarize>> = {};

  await withCluster({ logDirectory }, async (cluster) => {
    const outages = select(createOutages(cluster), faults);
    const warmUp = { prefix: "warm-up", durationMs: WARM_UP_MS };
    await Promise.all(cluster.nodes.map((node) => sendPuts(node, warmUp)));

    for (const outage of outages) {
      await waitUntilSettled(cluster.nodes);
      console.log(`Measuring ${outage.name}`);
      const measurement = await measure(cluster, outage);
      writeFileSync(join(logDirectory, `${outage.name}.json`), JSON.stringify(measurement));
      rows[outage.name] = summarize(measurement);
    }
  }).finally(() => console.table(rows));

  return Object.values(rows).every(({ passed }) => passed) ? 0 : EXIT_TARGET_MISSED;
}

await runProgram(main);
