// Makes new nodes fetch a peer's files instead of its keys, and observes whether they did.
import { randomBytes } from "node:crypto";
import type { NodeProcess } from "./node_process.ts";

/** Together well above the 64 MB from which files are used. Random bytes do not compress. */
const VALUE_COUNT = 1_200;
const VALUE_BYTES = 60_000;
const WRITER_COUNT = 16;

/** Writes enough to all replicas for a copy by files, and returns the values by key. */
export async function writeBallast({ client }: NodeProcess): Promise<Map<string, Buffer>> {
  const values = new Map<string, Buffer>();

  const runWriter = async () => {
    while (values.size < VALUE_COUNT) {
      const key = `ballast/${String(values.size).padStart(4, "0")}`;
      const value = randomBytes(VALUE_BYTES);
      values.set(key, value);
      await client.put(key, value, { w: "all" });
    }
  };
  await Promise.all(Array.from({ length: WRITER_COUNT }, runWriter));
  return values;
}

/** Returns "installed" or the logged failure for each attempt. The node must log at `info`. */
export function fileCopyOutcomes({ log }: NodeProcess): string[] {
  return log
    .filter((line) => line.includes("a peer's snapshot"))
    .map((line) => (line.includes("installed a peer's snapshot") ? "installed" : line));
}
