// The evidence on which `dnd init` founds a cluster: every address of every seed has answered, and
// none has a cluster or is about to get one.
//
// Two candidates need not be seeds of each other. Each seed therefore names the waiting nodes that
// have contacted it, including other candidates, and those must answer too.
import { ADDRCONFIG } from "node:dns";
import { isIP } from "node:net";
import { lookUpHost, performance, withTimeout } from "@dnd/async";
import { formatHostPort, type GossipNode, type HostPort, parseHostPort } from "@dnd/gossip";
import { decode, encodeUnchecked, type RpcRequest, type RpcResponse } from "@dnd/protocol";
import { RpcClient } from "@dnd/replication";
import type { StartupContext } from "../startup/startup_context.ts";
import { ping } from "./ping.ts";

const ANSWER_TIMEOUT_MS = 3_000;

/** A waiting node contacts its seeds every second. One that stays away has probably stopped. */
const WAITING_NODE_TTL_MS = 10_000;
const MAX_WAITING_NODES = 1_000;

interface Caller extends Pick<StartupContext, "settings" | "credentials"> {
  /** Ends the wait for answers early. */
  signal?: AbortSignal;
}

/** What the node at an address has answered, or why there was no answer. */
export type Answer<T> = { address: string } & ({ failure: string } | T);

/** What a node states when it acknowledges a ping. A waiting node has an empty cluster id. */
interface Identity {
  id: string;
  clusterId: string;
  ephemeral: boolean;
}

type InitAnswer = Answer<Identity & RpcResponse<"PrepareInit">>;

type InitDecision =
  | { type: "exists"; clusterId: string }
  | { type: "wait"; reason: string }
  | { type: "found"; addressesById: Map<string, string> };

/** Decides from the answers of the other nodes whether this node may found a cluster. */
export function decideInit(answers: readonly InitAnswer[], expect: number): InitDecision {
  const responses = answers.filter((answer) => "id" in answer);
  const member = responses.find(({ clusterId }) => clusterId !== "");
  if (member !== undefined) {
    return { type: "exists", clusterId: member.clusterId };
  }

  const silent = answers.filter((answer) => "failure" in answer);
  if (silent.length > 0) {
    const reason =
      `${silent.map(({ address, failure }) => `${address} (${failure})`).join(" and ")} did not ` +
      "answer. Start every seed, or diagnose it with `dnd doctor`";
    return { type: "wait", reason };
  }

  const rival = responses.find(({ isBusy }) => isBusy);
  if (rival !== undefined) {
    const reason = `${rival.address} is founding or joining one. Run \`dnd init\` on one node only`;
    return { type: "wait", reason };
  }

  const addressesById = new Map(responses.map(({ id, address }) => [id, address]));
  const nodes = ["this node", ...addressesById.values()];
  if (nodes.length < expect) {
    const reason =
      `only ${nodes.length} of the ${expect} expected nodes answered: ${nodes.join(", ")}. ` +
      "Start the others with the same seeds";
    return { type: "wait", reason };
  }
  return { type: "found", addressesById };
}

/** Asks the seeds, and then the other waiting nodes that they or this node know. Never rejects. */
export async function pollSeeds(
  caller: Caller,
  gossip: GossipNode,
  waitingAddresses: readonly string[],
): Promise<{ seeds: InitAnswer[]; others: InitAnswer[] }> {
  const prepare = async (node: Answer<Identity>): Promise<InitAnswer> => {
    if ("failure" in node) {
      return node;
    }
    try {
      const response = await callNode(caller, node, "PrepareInit", { address: gossip.address });
      return { ...node, ...response };
    } catch (error) {
      return { address: node.address, failure: `TCP: ${(error as Error).message}` };
    }
  };
  const poll = async (addresses: readonly string[]) => {
    const nodes = await pingAll(caller, addresses);
    return Promise.all(
      nodes.filter((node) => "failure" in node || node.id !== gossip.id).map(prepare),
    );
  };

  const seeds = await poll(gossip.seeds().map(({ address }) => address));
  const named = seeds.flatMap((seed) => ("failure" in seed ? [] : seed.waitingAddresses));
  const unasked = new Set([...waitingAddresses, ...named]);
  for (const { address } of [gossip, ...seeds]) {
    unasked.delete(address);
  }
  return { seeds, others: await poll([...unasked].slice(0, MAX_WAITING_NODES)) };
}

/** Pings every IP address of each `host:port`. */
export async function pingAll(
  { settings, credentials, signal }: Caller,
  addresses: readonly string[],
): Promise<Answer<Identity>[]> {
  const { cluster } = settings;
  const options = { cluster, keyring: credentials.keyring, timeoutMs: ANSWER_TIMEOUT_MS };

  const pingHost = (host: HostPort) => {
    const address = formatHostPort(host.host, host.port);
    return withTimeout(ping(host, options), { signal }).then(
      ({ response: { sender, clusterId, ephemeral } }) => ({
        address,
        id: sender,
        clusterId,
        ephemeral,
      }),
      () => ({ address, failure: "no response to a ping" }),
    );
  };
  const pingName = (address: string) =>
    withTimeout(resolve(address, settings.address), { timeoutMs: ANSWER_TIMEOUT_MS, signal }).then(
      (hosts) => Promise.all(hosts.map(pingHost)),
      (error: Error) => [{ address, failure: `DNS: ${error.message}` }],
    );

  return (await Promise.all(addresses.map(pingName))).flat();
}

/** Returns the IP addresses that gossip would use for a `host:port`. */
async function resolve(address: string, bindAddress: string): Promise<HostPort[]> {
  const { host, port } = parseHostPort(address);
  const isDualStack = bindAddress === "::" || bindAddress.startsWith("::ffff:");
  const families = isDualStack ? { hints: ADDRCONFIG } : { family: isIP(bindAddress) };

  const records = await lookUpHost(host, families);
  return records.map((record) => ({ host: record.address, port }));
}

/** Calls a node that is not a peer. The call states no cluster id, which the node would refuse. */
export async function callNode<Name extends "Join" | "PrepareInit">(
  { settings, credentials, signal }: Caller,
  node: { id: string; address: string },
  name: Name,
  request: RpcRequest<Name>,
): Promise<RpcResponse<Name>> {
  const psks = credentials.keyring?.psks ?? [];
  const client = new RpcClient({ cluster: settings.cluster, id: "newcomer", psks });
  const body = encodeUnchecked(`${name}Request`, request);

  try {
    const response = await withTimeout(
      (deadline) => client.send({ ...node, isAlive: true }, { name, body, signal: deadline }),
      { timeoutMs: ANSWER_TIMEOUT_MS, signal },
    );
    return decode(`${name}Response`, response);
  } finally {
    client.close();
  }
}

/** The waiting nodes that have recently contacted this one. */
export class WaitingNodes {
  readonly #seenAt = new Map<string, number>();

  get addresses(): string[] {
    for (const [address, seenAt] of this.#seenAt) {
      if (performance.now() - seenAt > WAITING_NODE_TTL_MS) {
        this.#seenAt.delete(address);
      }
    }
    return [...this.#seenAt.keys()];
  }

  record(address: string): void {
    if (this.#seenAt.has(address) || this.addresses.length < MAX_WAITING_NODES) {
      this.#seenAt.set(address, performance.now());
    }
  }
}
