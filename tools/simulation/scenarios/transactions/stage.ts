// Control over the steps of a transaction, for the scenarios that need one exact interleaving.
import { decode, isInternalKey, isRecordKey, type PaxosMessage } from "@dnd/protocol";
import type { SimulatedCluster } from "../../cluster/cluster.ts";
import type { Rpc } from "../../cluster/network.ts";
import type { SimulatedNode } from "../../cluster/node.ts";
import { assertNoIntents } from "../../cluster/registers.ts";
import { History } from "../../history/history.ts";
import type { Outcome, Transaction } from "../../history/linearizability.ts";
import type { Operation } from "../../history/specification.ts";
import { invariant } from "../../invariant_violation.ts";
import { endSimulation, SECOND_MS, sleep } from "../../virtual_time.ts";
import { rankNodes } from "../fixtures.ts";
import type { Scenario } from "../scenario.ts";

/**
 * Long enough for a request to get as far as it can, and shorter than the patience of an intent.
 */
export const STEP_MS = 60;

/** Long enough for a request to settle an intent, and shorter than its replicas wait to do that. */
export const SETTLE_MS = 300;

/** How soon a transaction is whole after its coordinator has died. */
export const RECOVERY_MS: number = 2 * SECOND_MS;

/**
 * The kinds of messages. On a key, an `accept` is that of an update. On a record, `settle` is a
 * Prepare, `decide` an Accept, and `end` the tombstone. On either, `shrink` replaces a proposal.
 */
export type MessageKind =
  | "read"
  | "prepare"
  | "accept"
  | "intent"
  | "settle"
  | "decide"
  | "write"
  | "resolution"
  | "end"
  | "shrink";

type Replicas = readonly [SimulatedNode, SimulatedNode, SimulatedNode];

/** Two keys without a common replica, and two coordinators that have neither. */
export interface Cast {
  x: string;
  y: string;
  /** They also have the record of a transaction whose first key is `x`. */
  onX: Replicas;
  onY: Replicas;
  coordinator: SimulatedNode;
  rival: SimulatedNode;
}

export const read = (key: string): Operation => ({ kind: "read", key });
export const add = (key: string): Operation => ({ kind: "increment", key, by: 1 });
export const write = (key: string, value?: number): Operation => ({ kind: "write", key, value });

/** Makes a proposal large enough to shrink. Its value counts as 1. */
export const BALLAST: { op: "put"; key: string; value: Buffer } = {
  op: "put",
  key: "ballast",
  value: Buffer.from("1".padEnd(5_000)),
};

export function transaction(...operations: Operation[]): Transaction {
  return { kind: "transaction", operations };
}

/**
 * Defines a scenario about two keys. Their history must be linearizable, and once all messages pass
 * again, their intents must disappear.
 */
export function transactionScenario(
  id: string,
  title: string,
  script: (stage: TransactionStage, cast: Cast) => Promise<void>,
): Scenario {
  return {
    id: `transaction-${id}`,
    title,
    size: 8,
    replicationFactor: 3,
    async run(cluster) {
      const cast = castOf(cluster);
      const stage = new TransactionStage(cluster, [cast.x, cast.y]);
      await script(stage, cast);

      await stage.finish();
      await stage.verify(cast.rival);
    },
  };
}

/** A history on a fast network that can hold back each step of a request. */
export class TransactionStage extends History {
  readonly cluster: SimulatedCluster;
  readonly #releases: (() => void)[] = [];
  readonly #begun: Promise<Outcome>[] = [];

  constructor(cluster: SimulatedCluster, keys: readonly [string, ...string[]]) {
    super(keys);
    this.cluster = cluster;
    cluster.network.maxLatencyMs = 1;
  }

  /**
   * Holds back the messages of a step, until the returned function is called.
   *
   * @param route the senders and the receivers. Default: all nodes.
   */
  hold(
    step: MessageKind,
    { from, to }: { from?: readonly SimulatedNode[]; to?: readonly SimulatedNode[] } = {},
  ): () => void {
    const isAmong = (nodes: readonly SimulatedNode[] | undefined, id: string) =>
      nodes?.some((node) => node.id === id) ?? true;
    return this.#hold(
      (rpc) => isAmong(from, rpc.from) && isAmong(to, rpc.to) && stepsOf(rpc).includes(step),
    );
  }

  /** Keeps entries and registers where they are, until the returned function is called. */
  holdAntiEntropy(): () => void {
    return this.#hold(({ name }) => name === "GetDigests" || name === "Repair");
  }

  /** Starts a request, and lets it run for a while. */
  async begin(
    node: SimulatedNode,
    request: Operation | Transaction,
    durationMs: number = STEP_MS,
  ): Promise<{ outcome: Promise<Outcome> }> {
    const outcome = this.call(node, request);
    // Only a defect rejects. Unhandled, it would end the process instead of failing the scenario.
    outcome.catch(endSimulation);
    this.#begun.push(outcome);
    await sleep(durationMs);
    return { outcome };
  }

  /** Runs a request whose coordinator crashes, after one step has reached only some replicas. */
  async interrupt(
    node: SimulatedNode,
    request: Operation | Transaction,
    { step, reaching }: { step: MessageKind; reaching: readonly SimulatedNode[] },
  ): Promise<void> {
    const to = this.cluster.nodes.filter((other) => !reaching.includes(other));
    const release = this.hold(step, { from: [node], to });
    this.call(node, request).catch(endSimulation);
    await sleep(STEP_MS);
    node.crash();
    release();
  }

  /** Runs a request that must succeed, with one value for each operation. */
  async expect(
    node: SimulatedNode,
    request: Operation | Transaction,
    ...values: (number | undefined)[]
  ): Promise<void> {
    assertValues(await this.call(node, request), values);
  }

  /** Lets all messages pass, waits for the requests, and checks that no intent remains. */
  async finish(timeoutMs: number = RECOVERY_MS): Promise<void> {
    this.#releases.splice(0).forEach((release) => release());
    await Promise.all(this.#begun);
    await assertNoIntents(this.cluster.nodes, timeoutMs);
  }

  #hold(matches: (rpc: Rpc) => boolean): () => void {
    const release = this.cluster.network.hold(matches);
    this.#releases.push(release);
    return release;
  }
}

export function assertValues(outcome: Outcome, expected: readonly (number | undefined)[]): void {
  const results = outcome.status === "ok" ? (outcome.results ?? [outcome]) : [];
  invariant(
    results.length === expected.length && results.every(({ value }, at) => value === expected[at]),
    `Expected ${JSON.stringify(expected)}, but got ${JSON.stringify(outcome)}`,
  );
}

/** A key that is absent counts as 0. */
export async function assertCounts(
  node: SimulatedNode,
  counts: Record<string, number>,
): Promise<void> {
  for (const [key, expected] of Object.entries(counts)) {
    const entry = await node.replicator.coordinator.execute({ op: "get", key }, { r: "quorum" });
    const count = Number(Buffer.from(entry?.value ?? []));
    invariant(count === expected, `"${key}" is ${count} instead of ${expected}`);
  }
}

function castOf(cluster: SimulatedCluster): Cast {
  const replicasOf = (key: string) => {
    const [first, second, third] = rankNodes(cluster, key);
    return [first, second, third] as const;
  };

  const x = "x";
  const onX = replicasOf(x);
  let y = "y";
  for (let count = 0; replicasOf(y).some((node) => onX.includes(node)); count++) {
    y = `y${count}`;
  }

  const onY = replicasOf(y);
  const others = cluster.nodes.filter((node) => !onX.includes(node) && !onY.includes(node));
  const [coordinator, rival] = others as [SimulatedNode, SimulatedNode];
  return { x, y, onX, onY, coordinator, rival };
}

/** An RPC may carry the messages of several requests. */
export function stepsOf({ name, body }: Rpc): MessageKind[] {
  switch (name) {
    case "Read":
      return ["read"];
    case "Paxos":
      return decode("PaxosRequest", body).messages.map(stepOfMessage);
    case "Replicate": {
      const entries = decode("ReplicateRequest", body).update?.entries ?? [];
      return entries.map(({ key }) =>
        isRecordKey(key) ? "end" : isInternalKey(key) ? "shrink" : "write",
      );
    }
    default:
      return [];
  }
}

function stepOfMessage({ key, proposal }: PaxosMessage): MessageKind {
  if (isRecordKey(key)) {
    return proposal === undefined ? "settle" : "decide";
  }
  if (proposal === undefined) {
    return "prepare";
  }
  if (proposal.entry !== undefined) {
    return "accept";
  }
  return proposal.lock === undefined ? "resolution" : "intent";
}
