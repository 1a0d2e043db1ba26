import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { crc32 } from "node:zlib";
import { anonymousMegabytes, becomesTrue, type Cluster, startCluster } from "@dnd/harness";
import { TOMBSTONE_GRACE_MS } from "@dnd/store/replica";
import { copyDataSet } from "./data_set.ts";

/** Measures how long a node that returns after the tombstone grace period takes to rejoin. */
export async function measureQuarantine(cluster: Cluster, keyCount: number): Promise<void> {
  const seed = cluster.define("seed");
  const returning = cluster.define("returning");
  await startCluster([seed, returning]);
  await returning.stop();
  await seed.client.forget(returning.id);

  await copyDataSet(keyCount, returning);
  await backdateAbsence(returning.dataDir);

  const startedAt = performance.now();
  await returning.start([seed]);

  let peakMegabytes = 0;
  const hasRejoined = async () => {
    returning.assertRunning();
    peakMegabytes = Math.max(peakMegabytes, anonymousMegabytes(returning.pid));
    const { ready, keys } = await returning.client.cluster();
    return ready && keys === 0;
  };
  await becomesTrue(hasRejoined, { timeoutMs: Infinity });

  const seconds = (performance.now() - startedAt) / 1000;
  console.log(
    `quarantine: ${seconds.toFixed(1)} s, peak memory ${peakMegabytes.toFixed()} MB, ` +
      `longest stall ${returning.longestStallMs.toFixed()} ms`,
  );
}

async function backdateAbsence(dataDir: string): Promise<void> {
  const file = join(dataDir, "node.json");
  const state = JSON.parse(await readFile(file, "utf8")) as Record<string, unknown>;
  delete state["checksum"];
  state["lastInMajorityAt"] = Date.now() - TOMBSTONE_GRACE_MS;
  await writeFile(file, JSON.stringify({ ...state, checksum: crc32(JSON.stringify(state)) }));
}
