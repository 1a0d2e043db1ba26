import { partitionOf } from "@dnd/protocol";
import { preferenceList } from "@dnd/replication";
import { median, repeatAfterWarmUp } from "./measure.ts";
import { measureCpu, startBaseline, startNode, startThreeNodes } from "./servers.ts";
import { generateKeys, sendLoad } from "./workload.ts";

const KEYS = generateKeys(1000);

/** Compares a node's CPU time per request with that of a Koa handler that returns a constant. */
export async function measureRequestOverhead(directory: string): Promise<void> {
  const baseline = await startBaseline();
  const node = await startNode({ dataDir: directory });

  for (const method of ["PUT", "GET"] as const) {
    // With fewer requests, the JIT compiler would still be optimising after the warm-up.
    const load = { method, keys: KEYS, requestCount: 10_000 };
    const cpuRatios = await repeatAfterWarmUp(async () => {
      const baselineCpu = await measureCpu([baseline], () => sendLoad(baseline, load));
      const nodeCpu = await measureCpu([node], () => sendLoad(node, load));
      return nodeCpu / baselineCpu;
    });

    const cpuRatio = median(cpuRatios).toFixed(2);
    console.log(`request: a ${method} uses ${cpuRatio}x the CPU time of a bare Koa handler`);
  }
}

/** Compares reads that the coordinator forwards to another replica with reads it serves itself. */
export async function measureRemoteReads(directory: string): Promise<void> {
  const nodes = await startThreeNodes(directory, { replicas: 1 });
  const [coordinator] = nodes;
  await sendLoad(coordinator, { method: "PUT", keys: KEYS, requestCount: KEYS.length });

  function isLocal(key: string): boolean {
    const [replica] = preferenceList(partitionOf(key), { members: nodes, replicationFactor: 1 });
    return replica === coordinator;
  }

  async function measureReads(keys: string[]): Promise<{ cpu: number; latencyMs: number }> {
    const load = { method: "GET", keys } as const;
    const cpu = await measureCpu(nodes, () => sendLoad(coordinator, load));
    // Latency is measured one request at a time, so that it excludes queueing.
    const latenciesMs = await sendLoad(coordinator, { ...load, requestCount: 200, concurrency: 1 });
    return { cpu, latencyMs: median(latenciesMs) };
  }

  const localKeys = KEYS.filter(isLocal);
  const remoteKeys = KEYS.filter((key) => !isLocal(key));
  const rounds = await repeatAfterWarmUp(async () => ({
    local: await measureReads(localKeys),
    remote: await measureReads(remoteKeys),
  }));

  const cpuRatio = median(rounds.map(({ local, remote }) => remote.cpu / local.cpu));
  const extraMs = median(rounds.map(({ local, remote }) => remote.latencyMs - local.latencyMs));
  console.log(
    `remote: a forwarded GET uses ${cpuRatio.toFixed(2)}x the CPU time of a local one ` +
      `and takes ${extraMs.toFixed(2)} ms longer`,
  );
}
