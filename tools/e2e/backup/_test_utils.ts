import { mkdir, rm } from "node:fs/promises";
import type { Item } from "@dnd/client";
import { type NodeProcess, runDnd } from "@dnd/harness";
import { expect } from "chai";
import { RawConnection, textOf } from "../redis/_test_connection.ts";
import { temporaryPath } from "../support/fixtures.ts";
import { generateKeys } from "../support/steps.ts";

export const DAY_MS = 86_400_000;

/** Enough keys of each kind that both of two replica groups get some. */
const NAMES = generateKeys(20);
const REDIS_TYPES = ["string", "hash", "set", "zset"];

/** Returns a directory that exists for the duration of a suite. */
export function useDirectory(suite: Mocha.Suite): string {
  const directory = temporaryPath();
  suite.beforeAll(() => mkdir(directory));
  suite.afterAll(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Runs `dnd snapshot`, which must succeed. */
export async function snapshot(...args: string[]): Promise<void> {
  const { exitCode, stderr } = await runDnd("snapshot", ...args);
  expect(exitCode, stderr).to.equal(0);
}

/** Runs `dnd snapshot`, which must fail without a stack trace, and returns its message. */
export async function snapshotError(...args: string[]): Promise<string> {
  const { exitCode, stderr } = await runDnd("snapshot", ...args);
  expect(exitCode, stderr).to.be.above(0);
  expect(stderr).not.to.match(/^\s+at /m);
  return stderr;
}

/** Gives every replica the values that {@linkcode writeSamples} overwrites and deletes. */
export async function writeOldValues({ client }: NodeProcess): Promise<void> {
  const keys = NAMES.flatMap((name) => [`sample/${name}`, `sample/deleted/${name}`]);
  await Promise.all(keys.map((key) => client.put(key, "old", { w: "all" })));
}

/** Writes and deletes with a quorum, over HTTP and Redis, and returns the resulting entries. */
export async function writeSamples(node: NodeProcess): Promise<Item[]> {
  const options = { w: "quorum", contentType: "text/x-name", ttlMs: 30 * DAY_MS } as const;
  await Promise.all(
    NAMES.flatMap((name) => [
      node.client.put(`sample/${name}`, name, options),
      node.client.delete(`sample/deleted/${name}`, { w: "quorum" }),
    ]),
  );

  using redis = await RawConnection.open(node);
  await redis.pipeline(
    NAMES.flatMap((name) => [
      ["SET", `string:${name}`, "\x00\xff", "PX", String(options.ttlMs)],
      ["HSET", `hash:${name}`, "field", name],
      ["SADD", `set:${name}`, name],
      ["ZADD", `zset:${name}`, "1.5", name],
    ]),
  );

  const samples = await readSamples(node);
  expect(samples).to.have.lengthOf(NAMES.length * (1 + REDIS_TYPES.length));
  expect(samples[0]).to.include({ value: NAMES[0], contentType: options.contentType });
  expect(samples[0]?.expiresAt).to.exist;
  return samples;
}

/** Asserts that a node serves exactly these samples, with their metadata and Redis types. */
export async function expectSamples(node: NodeProcess, samples: Item[]): Promise<void> {
  expect(await readSamples(node)).to.deep.equal(samples);

  using redis = await RawConnection.open(node);
  for (const type of REDIS_TYPES) {
    const replies = await redis.pipeline(NAMES.map((name) => ["TYPE", `${type}:${name}`]));
    expect(replies.map(textOf)).to.deep.equal(NAMES.map(() => type));
  }
}

async function readSamples({ client }: NodeProcess): Promise<Item[]> {
  const items: Item[] = [];
  for (const prefix of ["sample/", "redis/0/"]) {
    for await (const item of client.entries({ prefix, values: true, r: "quorum" })) {
      items.push(item);
    }
  }
  return items;
}
