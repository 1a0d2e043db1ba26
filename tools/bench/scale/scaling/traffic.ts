// A mix of reads, writes and updates, sent through @dnd/client, and what they cost.
//
// The load is a closed loop: each caller sends a command as soon as it has the previous reply.
// Every node in a group has its own callers, which use only keys that their client routes to it.
// With random keys, all callers would soon wait for whichever node is collecting garbage, and leave
// the others idle. Independent users would not, and neither could the callers of the control.
// Without groups, callers do use random keys.
//
// Automatic batching is off by default. The callers of a node would get their replies together,
// and so move in step as one batch, which independent users do not either.
import process from "node:process";
import { BUCKETS_PER_PARTITION, hashKey } from "@dnd/api";
import { type Client, createClient } from "@dnd/client";
import { cpuTimeMs, eventually, type NodeProcess, percentile, sample, sum } from "@dnd/harness";
import { CheckedCommands, type Send, WrongReplyError } from "../../service/checked_commands.ts";
import { sendThrough } from "../../service/client_commands.ts";
import { counterKey, sessionKey } from "../../service/data_set.ts";
import { MIX } from "../../service/workload.ts";
import { planClients } from "./layout.ts";

export const CALLERS_PER_NODE = 32;

/** New clients know no partitions, and would open the connections of all callers at home. */
const STEPS_PER_NEW_CALLER = 4;

/** Sessions, and as many counters. Nodes thus have equal data and contention in all layouts. */
const KEYS_PER_NODE = 500;

export interface TrafficSettings {
  autoBatch: boolean;
}

/** A period under load. The costs are per successful command, for all nodes together. */
export interface Trial {
  /** Successful commands per second, without those that were still in flight at the end. */
  rate: number;
  failedCount: number;
  p50Ms: number;
  p99Ms: number;
  cpuMs: number;
  /** The CPU time of the load generator, including its checks of the replies. */
  clientCpuMs: number;
  rpcs: number;
  commits: number;
  /** The share of the operations whose coordinator was not a replica of the key. */
  nonReplicaShare: number;
  /** How many operations each node has coordinated. */
  coordinatedCounts: number[];
}

/** One of the clusters that share the traffic. Each has its own data. */
interface Target {
  nodes: readonly NodeProcess[];
  commands: CheckedCommands;
}

/** What the callers of one node share. */
interface Source extends Pick<Target, "commands"> {
  send: Send;
  nodeIndex: number;
  /** The indexes of the keys that they use. */
  sessions: number[];
  counters: number[];
}

/** Every method rejects if a reply is wrong. */
export class Traffic {
  readonly #targets: readonly Target[];
  readonly #settings: TrafficSettings & { isGrouped: boolean };
  readonly #clients: Client[] = [];
  #sources: Source[] = [];

  constructor(
    clusters: readonly NodeProcess[][],
    settings: TrafficSettings & { isGrouped: boolean },
  ) {
    this.#targets = clusters.map((nodes) => ({ nodes, commands: new CheckedCommands() }));
    this.#settings = settings;
  }

  /** Creates the clients, each with all the URLs of its cluster. */
  async connect(): Promise<void> {
    const { autoBatch, isGrouped } = this.#settings;
    const options = {
      autoBatch,
      inOrder: true,
    };

    for (const { nodes, commands } of this.#targets) {
      const indexes = Array.from({ length: KEYS_PER_NODE * nodes.length }, (_, index) => index);
      const { members, owners } = await sample(nodes).client.ring();
      const isReplica = ({ id }: NodeProcess, key: string) => {
        const partition = Math.floor(hashKey(key) / BUCKETS_PER_PARTITION);
        return owners[partition]?.some((owner) => members[owner]?.id === id) === true;
      };
      const indexesFor = (node: NodeProcess, keyOf: (index: number) => string) =>
        isGrouped ? indexes.filter((index) => isReplica(node, keyOf(index))) : indexes;

      for (const { order, coordinators } of planClients(nodes, { isGrouped })) {
        const client = createClient({ urls: order.map(({ url }) => url), ...options });
        const sources = coordinators.map((node) => ({
          commands,
          send: sendThrough(client, "quorum"),
          nodeIndex: nodes.indexOf(node),
          sessions: indexesFor(node, sessionKey),
          counters: indexesFor(node, counterKey),
        }));
        this.#clients.push(client);
        this.#sources.push(...sources);
      }
    }
  }

  async disconnect(): Promise<void> {
    this.#sources = [];
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
  }

  fill(): Promise<void> {
    return this.#repeat(
      (sentCount) => sentCount < KEYS_PER_NODE,
      async ({ commands, send, nodeIndex }, sentCount) => {
        const index = nodeIndex * KEYS_PER_NODE + sentCount;
        await eventually(() => commands.set(send, index));
        await succeeds(commands.incr(send, index));
      },
    );
  }

  warmUp(commandsPerNode: number): Promise<void> {
    return this.#repeat((sentCount) => sentCount < commandsPerNode, sendOne);
  }

  async measure(seconds: number): Promise<Trial> {
    const nodes = this.#targets.flatMap((target) => target.nodes);
    const totalCpuMs = () => sum(nodes.map(({ pid }) => cpuTimeMs(pid)));
    const outcomes: { latencyMs: number; isSuccess: boolean; isInTime: boolean }[] = [];

    // The metrics are read outside the timed span, because reading them takes CPU time too.
    const before = await readCounters(nodes);
    const cpuMsBefore = totalCpuMs();
    const clientCpuMsBefore = cpuTimeMs(process.pid);
    const endsAt = performance.now() + 1000 * seconds;
    const isInTime = () => performance.now() < endsAt;
    const sendTimed = async (source: Source) => {
      const sentAt = performance.now();
      const isSuccess = await sendOne(source);
      outcomes.push({ latencyMs: performance.now() - sentAt, isSuccess, isInTime: isInTime() });
    };
    await this.#repeat(isInTime, sendTimed, CALLERS_PER_NODE);
    const cpuMs = totalCpuMs() - cpuMsBefore;
    const clientCpuMs = cpuTimeMs(process.pid) - clientCpuMsBefore;
    const after = await readCounters(nodes);

    const increases = (name: keyof typeof after) =>
      after[name].map((count, index) => count - (before[name][index] ?? 0));
    const latencies = outcomes.map(({ latencyMs }) => latencyMs);
    const successes = outcomes.filter(({ isSuccess }) => isSuccess);
    return {
      rate: successes.filter((outcome) => outcome.isInTime).length / seconds,
      failedCount: outcomes.length - successes.length,
      p50Ms: percentile(latencies, 0.5),
      p99Ms: percentile(latencies, 0.99),
      cpuMs: cpuMs / successes.length,
      clientCpuMs: clientCpuMs / successes.length,
      rpcs: sum(increases("rpcs")) / successes.length,
      commits: sum(increases("commits")) / successes.length,
      nonReplicaShare: sum(increases("nonReplica")) / sum(increases("coordinated")),
      coordinatedCounts: increases("coordinated"),
    };
  }

  /** Runs the closed loop, and adds callers gradually. Each node has its own `sentCount`. */
  async #repeat(
    shouldContinue: (sentCount: number) => boolean,
    step: (source: Source, sentCount: number) => Promise<unknown>,
    initialCallers = 1,
  ): Promise<void> {
    const callers = this.#sources.flatMap((source) => {
      let sentCount = 0;
      const waiting: (() => void)[] = [];

      return Array.from({ length: CALLERS_PER_NODE }, async (_, caller) => {
        if (caller >= initialCallers) {
          await new Promise<void>((resolve) => waiting.push(resolve));
        }
        while (shouldContinue(sentCount)) {
          if (sentCount % STEPS_PER_NEW_CALLER === 0) {
            waiting.shift()?.();
          }
          await step(source, sentCount++);
        }
        waiting.shift()?.();
      });
    });
    await Promise.all(callers);
  }
}

function sendOne({ commands, send, sessions, counters }: Source): Promise<boolean> {
  const command = sample(MIX);
  return succeeds(commands[command](send, sample(command === "incr" ? counters : sessions)));
}

/** An overloaded cluster may fail a command, but must never answer it wrongly. */
async function succeeds(command: Promise<void>): Promise<boolean> {
  try {
    await command;
    return true;
  } catch (error) {
    if (error instanceof WrongReplyError) {
      throw error;
    }
    console.error(String(error));
    return false;
  }
}

/** Returns the value of each counter on each node. */
async function readCounters(nodes: readonly NodeProcess[]) {
  const pages = await Promise.all(nodes.map(({ client }) => client.metrics()));
  const read = (pattern: RegExp) =>
    pages.map((page) => sum([...page.matchAll(pattern)].map(([, count]) => Number(count))));
  return {
    rpcs: read(/^dnd_rpc_duration_seconds_count\S* (\d+)/gm),
    commits: read(/^dnd_store_commit_duration_seconds_count (\d+)/gm),
    coordinated: read(/^dnd_coordinated_operations_total\S* (\d+)/gm),
    nonReplica: read(/^dnd_coordinated_operations_total\S*"non-replica"\S* (\d+)/gm),
  };
}
