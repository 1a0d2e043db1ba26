// Control over the steps of a consensus round, for the scenarios that need one exact interleaving.
import { decode, encode, type PaxosMessage, type PaxosResponse } from "@dnd/protocol";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { History, type Write } from "../history/history.ts";
import type { Outcome } from "../history/linearizability.ts";
import type { Operation } from "../history/specification.ts";
import { invariant } from "../invariant_violation.ts";
import { endSimulation, sleep } from "../virtual_time.ts";
import { KEY, rankNodes } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

/** Long enough for a request to get as far as it can. */
export const STEP_MS = 300;

export const READ: Operation = { kind: "read" };
export const INCREMENT: Write = { kind: "increment", by: 1 };

type Phase = "prepare" | "accept" | "write";

export function create(value: number): Write {
  return { kind: "write", value, ifNoneMatch: "*" };
}

/**
 * Defines a scenario about {@linkcode KEY}, whose history must be linearizable. The script gets the
 * key's three replicas, followed by two other nodes.
 */
export function interleaving(
  id: string,
  title: string,
  script: (stage: Stage, nodes: Nodes) => Promise<void>,
): Scenario {
  return {
    id,
    title,
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const stage = new Stage(cluster);
      await script(stage, rankNodes(cluster, KEY));
      await stage.verify(cluster.nodes.find(({ isUp }) => isUp) as SimulatedNode);
    },
  };
}

/** The history of {@linkcode KEY}, on a network that can hold back each step of an operation. */
export class Stage extends History {
  readonly cluster: SimulatedCluster;

  constructor(cluster: SimulatedCluster) {
    super([KEY]);
    this.cluster = cluster;
  }

  /** Holds back a node's messages of one step, until the returned function is called. */
  hold(
    step: Phase,
    sender: SimulatedNode,
    receivers: readonly SimulatedNode[] = this.cluster.nodes,
  ): () => void {
    return this.cluster.network.hold(
      (rpc) =>
        rpc.from === sender.id && receivers.some(({ id }) => id === rpc.to) && stepOf(rpc) === step,
    );
  }

  /** Keeps entries and registers where they are, until the returned function is called. */
  holdAntiEntropy(): () => void {
    return this.cluster.network.hold(({ name }) => name === "GetDigests" || name === "Repair");
  }

  /** Starts an operation, and lets it get as far as it can. */
  async begin(node: SimulatedNode, operation: Operation): Promise<{ outcome: Promise<Outcome> }> {
    const outcome = this.call(node, operation);
    // Only a defect rejects. Unhandled, it would end the process instead of failing the scenario.
    outcome.catch(endSimulation);
    await sleep(STEP_MS);
    return { outcome };
  }

  /** Runs an operation whose coordinator crashes, after one step has reached only some replicas. */
  async interrupt(
    node: SimulatedNode,
    operation: Operation,
    { step, reaching }: { step: Phase; reaching: readonly SimulatedNode[] },
  ): Promise<void> {
    const others = this.cluster.nodes.filter((other) => !reaching.includes(other));
    const release = this.hold(step, node, others);
    await this.begin(node, operation);
    node.crash();
    release();
    await node.start();
  }

  /** Runs an operation that must succeed with this value. */
  async expect(node: SimulatedNode, operation: Operation, value: number): Promise<void> {
    const outcome = await this.call(node, operation);
    const message = `Expected ${value} through ${node.id}, but got ${JSON.stringify(outcome)}`;
    invariant(outcome.status === "ok" && outcome.value === value, message);
  }
}

/** Calls the Paxos RPC as a proposer would. */
export async function sendPaxos(
  { replicator }: SimulatedNode,
  message: PaxosMessage,
): Promise<PaxosResponse> {
  const request = encode("PaxosRequest", { messages: [message] });
  return decode("PaxosResponse", await replicator.handleRpc("Paxos", request));
}

function stepOf({ name, body }: Rpc): Phase | undefined {
  if (name !== "Paxos") {
    return name === "Replicate" ? "write" : undefined;
  }
  const { messages } = decode("PaxosRequest", body);
  return messages.some(({ proposal }) => proposal !== undefined) ? "accept" : "prepare";
}
