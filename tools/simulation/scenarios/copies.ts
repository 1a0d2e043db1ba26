// Single copies of a write, for the scenarios that decide when and where each one arrives.
import { type ConsistencyLevel, idempotencyKeyInLane } from "@dnd/api";
import type { WriteAck } from "@dnd/replication";
import type { SimulatedNode } from "../cluster/node.ts";
import {
  idempotencyKeyAt,
  randomLaneId,
  type RepeatableWrite,
} from "../history/repeating_client.ts";
import { invariant } from "../invariant_violation.ts";
import { requestWithin, SECOND_MS, sleep } from "../virtual_time.ts";
import { KEY, rankNodes } from "./fixtures.ts";
import { Stage, STEP_MS } from "./interleaving.ts";
import type { Nodes, Scenario } from "./scenario.ts";

export const ADD_ONE: RepeatableWrite = { op: "increment", key: KEY };
export const DELETE: RepeatableWrite = { op: "delete", key: KEY };

interface CopyOptions {
  /** Default: 2, which is a repeat. */
  attempt?: number;
  /** Default: `quorum`. */
  w?: ConsistencyLevel;
  isFollowed?: boolean;
}

/** Like `interleaving`, but for a script that checks its results without a history. */
export function withCopies(
  id: string,
  title: string,
  script: (stage: Stage, nodes: Nodes) => Promise<void>,
): Scenario {
  return {
    id,
    title,
    size: 5,
    replicationFactor: 3,
    run: (cluster) => script(new Stage(cluster), rankNodes(cluster, KEY)),
  };
}

export function putOf(
  value: number,
  options?: { ttlMs?: number; ifNoneMatch?: "*" },
): RepeatableWrite {
  return { op: "put", key: KEY, value: Buffer.from(`${value}`), ...options };
}

/** Adds a new idempotency key, whose time is `leadMs` ahead of a node's. */
export function keyed({ map }: SimulatedNode, write: RepeatableWrite, leadMs = 0): RepeatableWrite {
  return { ...write, idempotencyKey: idempotencyKeyAt(map.clock.now() + leadMs) };
}

/** Returns a function that adds the next idempotency key of a new lane. */
export function openLane({ map }: SimulatedNode): (write: RepeatableWrite) => RepeatableWrite {
  const id = randomLaneId();
  let timeMs = 0;
  return (write) => {
    timeMs = Math.max(timeMs + 1, Math.floor(map.clock.now()));
    return { ...write, idempotencyKey: idempotencyKeyInLane(id, timeMs) };
  };
}

/** Adds a timestamp that is `leadMs` ahead of a node's time. */
export function timed({ map }: SimulatedNode, write: RepeatableWrite, leadMs = 0): RepeatableWrite {
  return { ...write, timestamp: Math.floor(map.clock.now() + leadMs) * 1000 };
}

export function send(
  { replicator }: SimulatedNode,
  write: RepeatableWrite,
  { attempt = 2, w = "quorum", isFollowed = false }: CopyOptions = {},
): Promise<WriteAck> {
  const request = requestWithin(3 * SECOND_MS, attempt);
  return replicator.coordinator.execute(write, { w, isFollowed, request });
}

/** Sends a run, and returns `ok` or the error code for each of its writes. */
export async function sendRun(
  { replicator }: SimulatedNode,
  run: readonly RepeatableWrite[],
  attempt: number,
): Promise<string[]> {
  const options = { w: "quorum", request: requestWithin(3 * SECOND_MS, attempt) } as const;
  const results = await replicator.coordinator
    .executeRun(run, options)
    .catch((reason: unknown) => run.map(() => ({ status: "rejected", reason }) as const));
  return results.map((result) =>
    result.status === "fulfilled" ? "ok" : (result.reason as { code: string }).code,
  );
}

/** Sends a first copy whose coordinator crashes, after one step has reached only some replicas. */
export async function sendPartly(
  stage: Stage,
  node: SimulatedNode,
  write: RepeatableWrite,
  { step, reaching }: { step: "accept" | "write"; reaching: readonly SimulatedNode[] },
): Promise<void> {
  const others = stage.cluster.nodes.filter((other) => !reaching.includes(other));
  const release = stage.hold(step, node, others);
  void Promise.allSettled([send(node, write, { attempt: 1 })]);
  await sleep(STEP_MS);
  node.crash();
  release();
  await node.start();
}

/** Checks a quorum read of {@linkcode KEY}. Undefined means that the key is absent. */
export async function assertValue(
  { replicator }: SimulatedNode,
  expected: number | undefined,
): Promise<void> {
  const entry = await replicator.coordinator.execute({ op: "get", key: KEY }, { r: "quorum" });
  assertEqual("The value", entry?.value && Number(Buffer.from(entry.value)), expected);
}

/** Checks that two copies were answered with the same version and expiry time. */
export function assertSameResponse({ entry }: WriteAck, { entry: original }: WriteAck): void {
  const { version, expiresAt } = original;
  assertEqual("A repeat's response", [entry.version, entry.expiresAt], [version, expiresAt]);
}

/** Compares two values by their JSON. */
export function assertEqual<T>(subject: string, actual: T, expected: T): void {
  const [actualText, expectedText] = [actual, expected].map((value) => JSON.stringify(value));
  invariant(actualText === expectedText, `${subject} is ${actualText} instead of ${expectedText}`);
}
