// An open-loop load: calls begin at a fixed rate, whether or not the earlier ones have ended.
//
// Clients that wait for each reply send less exactly while the cluster is slow. That hides latency
// (coordinated omission), and lets every backlog drain, even one that would feed itself under a
// real application (Bronson et al., "Metastable Failures in Distributed Systems", 2021).
import { setTimeout } from "node:timers/promises";
import { DEFAULT_TIMEOUT_MS } from "@dnd/api";
import { withTimeout } from "@dnd/async";
import { type Client, createClient } from "@dnd/client";
import { type Cluster, type NodeProcess, sample } from "@dnd/harness";
import { ALL_STREAMS, type Stream } from "./streams.ts";

const SURGE_FACTOR = 10;
/** A call that the client never settles must fail the check, instead of making it hang. */
const CALL_TIMEOUT_MS = 2 * DEFAULT_TIMEOUT_MS;

/** A call that has ended. */
export interface Call {
  stream: string;
  client: string;
  key: string;
  /** Counts from when the call was due. */
  latencyMs: number;
  /** Absent if the call has succeeded. */
  error?: string;
}

interface Recording {
  calls: Promise<Call>[];
  includes: (stream: Stream, home: NodeProcess) => boolean;
}

interface Application {
  name: string;
  /** The nodes whose URLs the client has, beginning with its home. */
  nodes: [NodeProcess, ...NodeProcess[]];
  client: Client;
}

/**
 * Runs until it is disposed of. Each node is the home of two clients, so that a fault of any node
 * strikes both: one is pinned to it, and one has all URLs and can fail over. One more client
 * makes all its calls at `quorum`.
 */
export class Load implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #applications: Application[];
  readonly #loops: Promise<void>[];
  readonly #recordings = new Set<Recording>();
  #isSurging = false;
  #isStopped = false;

  constructor(cluster: Cluster, streams: readonly Stream[] = ALL_STREAMS) {
    const { nodes } = cluster;
    this.#cluster = cluster;
    this.#applications = nodes.flatMap((home, index) => [
      connect(`${home.name}-pinned`, [home]),
      connect(`${home.name}-failover`, [home, ...nodes.slice(index + 1), ...nodes.slice(0, index)]),
    ]);
    this.#applications.push(connect("quorum", [...nodes] as Application["nodes"], "quorum"));
    this.#loops = this.#applications.flatMap((application) =>
      streams.map((stream) => this.#repeat(stream, application)),
    );
  }

  /** Multiplies the rate by ten for a while. */
  async surge(durationMs: number): Promise<void> {
    this.#isSurging = true;
    await setTimeout(durationMs);
    this.#isSurging = false;
  }

  /** Returns the calls that begin within the duration, once all of them have ended. */
  async record(durationMs: number, includes: Recording["includes"] = () => true): Promise<Call[]> {
    const recording: Recording = { calls: [], includes };
    this.#recordings.add(recording);
    await setTimeout(durationMs);
    this.#recordings.delete(recording);
    return Promise.all(recording.calls);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
    await Promise.all(this.#applications.map(({ client }) => client.close()));
  }

  async #repeat(stream: Stream, application: Application): Promise<void> {
    const intervalMs = 1000 / stream.perSecond;
    // Without a random phase, the calls of all clients would arrive in bursts.
    const firstAt = performance.now() + Math.random() * intervalMs;
    // Time advances in slots. A surge uses them all, and the normal load only every tenth.
    let slot = 0;

    for (let index = 0; !this.#isStopped; index++) {
      const dueAt = firstAt + (slot * intervalMs) / SURGE_FACTOR;
      await setTimeout(Math.max(0, dueAt - performance.now()));
      this.#reconnectIfOrphaned(application);

      const call = send(stream, application, { index, dueAt });
      for (const { calls, includes } of this.#recordings) {
        if (includes(stream, application.nodes[0])) {
          calls.push(call);
        }
      }
      // Unless each stream returned to its own phase, the end of a surge would align them all, and
      // the load would differ from that of the baseline.
      slot += this.#isSurging ? 1 : SURGE_FACTOR - (slot % SURGE_FACTOR);
    }
  }

  /** If all nodes of a client have been decommissioned, an operator gives it another URL. */
  #reconnectIfOrphaned(application: Application): void {
    const members = this.#cluster.nodes;
    if (!application.nodes.some((node) => members.includes(node))) {
      void application.client.close();
      Object.assign(application, connect(application.name, [sample(members)]));
    }
  }
}

/** The home of the client is not left to chance. */
function connect(name: string, nodes: Application["nodes"], consistency?: "quorum"): Application {
  const client = createClient({ urls: nodes.map(({ url }) => url), inOrder: true, consistency });
  return { name, nodes, client };
}

/** Never rejects. */
async function send(
  stream: Stream,
  { name, client, nodes: [home] }: Application,
  { index, dueAt }: { index: number; dueAt: number },
): Promise<Call> {
  const key = stream.keyOf(name, index);
  const call = { stream: stream.name, client: name, key };

  try {
    await withTimeout(stream.send(key, { client, home }), { timeoutMs: CALL_TIMEOUT_MS });
    return { ...call, latencyMs: performance.now() - dueAt };
  } catch (error) {
    return { ...call, latencyMs: performance.now() - dueAt, error: String(error) };
  }
}
