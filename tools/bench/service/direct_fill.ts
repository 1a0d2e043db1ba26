// Fills the store of a stopped node, for data sets whose import would take hours.
//
// A key has several rows, which lie far apart, so LevelDB rewrites them many times whatever the
// order of the keys. This fill writes one kind of row at a time, in the order of the rows' names.
// No two tables then overlap, and LevelDB only moves them between its levels.
import assert from "node:assert/strict";
import { storePath } from "@dnd/harness";
import { bucketOf } from "@dnd/protocol";
import { type Entry, VersionedMap } from "@dnd/store";
import { createEntry, rowWritesFor } from "@dnd/store/replica";
import { ClassicLevel } from "classic-level";
import {
  countCounters,
  counterKey,
  createValue,
  MIN_TTL_SECONDS,
  sessionKey,
  VALUE_BYTES,
} from "./data_set.ts";
import { type Deployment, waitUntilReady, wipe } from "./deployment.ts";
import { DATA_PREFIX } from "./fill.ts";

const BATCH_SIZE = 1000;
/** A flushed buffer is never split, so it gets the size of a node's own tables. */
const TABLE_BYTES = 8 * 2 ** 20;

/** Replaces the members with a stopped cluster of one, which has the uniform data set. */
export async function fillDirectly(
  deployment: Deployment,
  sessionCount: number,
  signal: AbortSignal,
): Promise<void> {
  const { seed } = deployment;
  await Promise.all(deployment.members.map(wipe));
  await seed.start();
  await waitUntilReady(seed, signal);
  // Crash the node, because a shutdown would cache the digests of the empty store.
  await seed.kill();
  await writeSessions(storePath(seed.dataDir), sessionCount);

  await using map = await VersionedMap.open(storePath(seed.dataDir));
  await map.digestsReady;
  // These commits also store the number of keys that the rebuild of the digests has found.
  const counters = Array.from({ length: countCounters(sessionCount) }, (_, index) => {
    const key = DATA_PREFIX + counterKey(index);
    return createEntry({ key, contentType: "text/plain", value: Buffer.from("0") }, Date.now());
  });
  for (let start = 0; start < counters.length; start += BATCH_SIZE) {
    await map.merge(counters.slice(start, start + BATCH_SIZE));
  }

  assert.equal(map.dataLoss, undefined);
  assert.equal(map.size, sessionCount + counters.length);
  deployment.save({ filled: sessionCount, attempted: sessionCount, isAlone: true });
}

async function writeSessions(path: string, count: number): Promise<void> {
  const now = Date.now();
  const ttlMs = 1000 * MIN_TTL_SECONDS;
  // Only the value row depends on more than the size of the value.
  const blank = Buffer.alloc(VALUE_BYTES);
  const content = { key: DATA_PREFIX, value: blank, contentType: "application/octet-stream" };
  const template = createEntry(content, now, { ttlMs });
  const entryOf = (index: number, value: Buffer): Entry => ({
    ...template,
    key: DATA_PREFIX + sessionKey(index),
    value,
    expiresAt: now + Math.ceil(ttlMs * (1 + index / count)),
  });

  const kinds = [
    { prefix: "d/", rankOf: (index: number) => index, valueOf: () => blank },
    { prefix: "e/", rankOf: rankByKey, valueOf: createValue },
    { prefix: "i/", rankOf: rankByBucket, valueOf: () => blank },
  ];
  await using level = new ClassicLevel<string, Uint8Array>(path, {
    valueEncoding: "buffer",
    writeBufferSize: TABLE_BYTES,
    maxFileSize: TABLE_BYTES,
  });
  await level.open();

  for (const { prefix, rankOf, valueOf } of kinds) {
    let batch = level.batch();
    for (const index of sortIndexes(count, rankOf)) {
      const after = entryOf(index, valueOf(index));
      const rows = rowWritesFor({ key: after.key, before: undefined, after });
      const row = rows.find(({ name }) => name.startsWith(prefix));
      assert(row?.type === "put" && rows.length === kinds.length, "The row layout has changed");

      batch.put(row.name, row.content);
      if (batch.length === BATCH_SIZE) {
        await batch.write();
        batch = level.batch();
      }
    }
    await batch.write({ sync: true });
    console.error(`  filled the rows under ${prefix}`);
  }
}

function rankByKey(index: number): number {
  return parseInt(sessionKey(index).slice(0, 8), 16);
}

function rankByBucket(index: number): number {
  const key = sessionKey(index);
  return bucketOf(DATA_PREFIX + key) * 2 ** 16 + parseInt(key.slice(0, 4), 16);
}

/** Yields the indexes below `count` in the order of their 32-bit ranks. */
function* sortIndexes(count: number, rankOf: (index: number) => number): Generator<number> {
  const pairs = new BigUint64Array(count).map(
    (_, index) => (BigInt(rankOf(index)) << 32n) | BigInt(index),
  );
  for (const pair of pairs.sort()) {
    yield Number(BigInt.asUintN(32, pair));
  }
}
