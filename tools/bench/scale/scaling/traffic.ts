// The commands of a session store, spread over all nodes, and what they cost the cluster.
import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { cpuTimeMs, type NodeProcess, percentile, sample, sum } from "@dnd/harness";
import { CheckedCommands, type Send, WrongReplyError } from "../../service/checked_commands.ts";
import { DATABASES } from "../../service/data_set.ts";
import { connect, Load, type Outcome } from "../../service/load.ts";
import { MIX } from "../../service/workload.ts";

/** There are as many counters as sessions, so that updates rarely compete for a key. */
const KEY_COUNT = 5_000;
export const CONNECTIONS_PER_NODE = 32;

/** A period under load. The costs are per successful command, for all nodes together. */
export interface Trial {
  /** Successful commands per second, including the wait for the last replies. */
  rate: number;
  failedCount: number;
  p50Ms: number;
  p99Ms: number;
  cpuMs: number;
  rpcs: number;
  commits: number;
}

type Timing = Pick<Outcome, "latencyMs" | "error">;

/** One of the clusters that share the traffic. Each has its own data. */
interface Target {
  nodes: readonly NodeProcess[];
  commands: CheckedCommands;
  /** Its part of the keys, so that a node has as many as in one cluster of all the nodes. */
  keyCount: number;
}

/** Every method rejects if a reply is wrong. */
export class Traffic {
  readonly #nodes: readonly NodeProcess[];
  readonly #targets: readonly Target[];

  constructor(clusters: readonly Pick<Target, "nodes">[]) {
    this.#nodes = clusters.flatMap(({ nodes }) => nodes);
    const keyCount = Math.ceil(KEY_COUNT / clusters.length);
    this.#targets = clusters.map(({ nodes }) => ({
      nodes,
      keyCount,
      commands: new CheckedCommands(),
    }));
  }

  async fill(): Promise<void> {
    for (const { nodes, commands, keyCount } of this.#targets) {
      let nextIndex = 0;
      await onEachConnection(nodes.slice(0, 1), async (send) => {
        while (nextIndex < keyCount) {
          await commands.set(send, nextIndex++);
        }
      });
    }
  }

  /** A closed loop: each connection sends a command as soon as it has the previous reply. */
  saturate(seconds: number): Promise<Trial> {
    return this.#measure(async (target) => {
      const endsAt = performance.now() + 1000 * seconds;
      const timings: Timing[] = [];
      await onEachConnection(target.nodes, async (send) => {
        while (performance.now() < endsAt) {
          const sentAt = performance.now();
          const error = await sendOne(target, send).then(() => undefined, describeFailure);
          timings.push({ latencyMs: performance.now() - sentAt, error });
        }
      });
      return timings;
    });
  }

  /** An open loop: commands are sent on a schedule, and timed from when they were due. */
  offer(rate: number, seconds: number): Promise<Trial> {
    return this.#measure(async (target) => {
      const load = new Load((sendTo) => sendOne(target, sendTo(DATABASES.permanent)));
      const pending: Promise<Outcome>[] = [];
      target.nodes.forEach((node) => load.add(node));
      load.start(rate / this.#targets.length, (_dueAt, outcome) => pending.push(outcome));
      await setTimeout(1000 * seconds);
      await load.stop();

      const outcomes = await Promise.all(pending);
      if (load.wrongReplyCount > 0) {
        throw new Error(`${load.wrongReplyCount} replies were wrong`);
      }
      return outcomes;
    });
  }

  async #measure(run: (target: Target) => Promise<Timing[]>): Promise<Trial> {
    const totalCpuMs = () => sum(this.#nodes.map(({ pid }) => cpuTimeMs(pid)));

    // The metrics are read outside the timed span, because reading them takes CPU time too.
    const before = await readCounters(this.#nodes);
    const cpuMsBefore = totalCpuMs();
    const startedAt = performance.now();
    const timings = (await Promise.all(this.#targets.map(run))).flat();
    const seconds = (performance.now() - startedAt) / 1000;
    const cpuMs = totalCpuMs() - cpuMsBefore;
    const after = await readCounters(this.#nodes);

    const latencies = timings.map(({ latencyMs }) => latencyMs);
    const count = timings.filter(({ error }) => error === undefined).length;
    return {
      rate: count / seconds,
      failedCount: timings.length - count,
      p50Ms: percentile(latencies, 0.5),
      p99Ms: percentile(latencies, 0.99),
      cpuMs: cpuMs / count,
      rpcs: (after.rpcs - before.rpcs) / count,
      commits: (after.commits - before.commits) / count,
    };
  }
}

function sendOne({ commands, keyCount }: Target, send: Send): Promise<void> {
  return commands[sample(MIX)](send, randomInt(keyCount));
}

/** An overloaded cluster may fail a command, but must never answer it wrongly. */
function describeFailure(error: Error): string {
  if (error instanceof WrongReplyError) {
    throw error;
  }
  return error.message;
}

async function onEachConnection(
  nodes: readonly NodeProcess[],
  run: (send: Send) => Promise<void>,
): Promise<void> {
  const connections = nodes.flatMap((node) =>
    Array.from({ length: CONNECTIONS_PER_NODE }, () => connect(node, DATABASES.permanent)),
  );
  try {
    await Promise.all(
      connections.map((connection) => run((name, ...args) => connection.callBuffer(name, ...args))),
    );
  } finally {
    connections.forEach((connection) => connection.disconnect());
  }
}

async function readCounters(
  nodes: readonly NodeProcess[],
): Promise<Pick<Trial, "rpcs" | "commits">> {
  const metrics = (await Promise.all(nodes.map(({ client }) => client.metrics()))).join("\n");
  const total = (pattern: RegExp) =>
    sum([...metrics.matchAll(pattern)].map(([, count]) => Number(count)));
  return {
    rpcs: total(/^dnd_rpc_duration_seconds_count\S* (\d+)/gm),
    commits: total(/^dnd_store_commit_duration_seconds_count (\d+)/gm),
  };
}
