import { type FileHandle, open } from "node:fs/promises";
import { join } from "node:path";
import { median, preciseNow } from "./measure.ts";
import { sendControl, startThreeNodes } from "./servers.ts";
import { VALUE } from "./workload.ts";

const WRITE_COUNT = 200;

/**
 * Measures the time from a write's acknowledgement until another replica serves it. The time of a
 * disk flush is reported for comparison, because the replica has to flush the write first.
 *
 * The lag can be negative: the coordinator replicates a write while it flushes its own copy.
 */
export async function measureReplicationLag(directory: string): Promise<void> {
  const [coordinator, second, third] = await startThreeNodes(directory);
  const scratchFile = await open(join(directory, "scratch"), "w");
  const flushTimesMs: number[] = [];
  const lagsMs: number[] = [];

  for (let index = 0; index < WRITE_COUNT; index++) {
    flushTimesMs.push(await timeFlush(scratchFile));

    // Waiting for a key is a busy loop. If both replicas did it, they would starve replication.
    const observer = index % 2 === 0 ? second : third;
    const key = String(index);
    const readableAt = sendControl(observer, { type: "await-key", key });

    const url = `http://${coordinator.httpAddress}/kv/${key}`;
    const response = await fetch(url, { method: "PUT", body: VALUE });
    await response.text();
    const acknowledgedAt = preciseNow();
    lagsMs.push((await readableAt) - acknowledgedAt);
  }
  await scratchFile.close();

  console.log(
    `replication-lag: a write is readable on another replica ${median(lagsMs).toFixed(2)} ms ` +
      `after its acknowledgement; a disk flush takes ${median(flushTimesMs).toFixed(2)} ms`,
  );
}

async function timeFlush(file: FileHandle): Promise<number> {
  const startedAt = performance.now();
  await file.write(VALUE);
  await file.datasync();
  return performance.now() - startedAt;
}
