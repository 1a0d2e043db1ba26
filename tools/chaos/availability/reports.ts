// What the nodes tell an operator during an outage.
import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "../node_process.ts";
import type { Outage } from "./outages.ts";

const POLL_INTERVAL_MS = 500;
const BALANCE_TIMEOUT_MS = 120_000;
const REQUEST_TIMEOUT_MS = 15_000;

interface Issue {
  code: string;
  member?: string;
}

interface Readiness {
  ready: boolean;
  issues?: Issue[];
}

interface Ring {
  health: string;
  pendingPartitions: number;
  members: { id: string; name: string; issues?: Issue[] }[];
}

/** How one node reports the peers that it cannot call. */
export interface PeerReport {
  health: string;
  /** Whether its own issues in `GET /ring` name exactly those peers. */
  isRingCorrect: boolean;
  /** Whether its issues in `GET /health/ready` name exactly those peers. */
  isReadinessCorrect: boolean;
}

/** Waits until every node reports a healthy, balanced cluster. Rejects after two minutes. */
export async function waitUntilBalanced(nodes: readonly NodeProcess[]): Promise<void> {
  const deadline = performance.now() + BALANCE_TIMEOUT_MS;
  const isBalanced = ({ health, pendingPartitions }: Ring) =>
    health === "healthy" && pendingPartitions === 0;

  for (const node of nodes) {
    while (!isBalanced(await fetchJson<Ring>(node, "/ring"))) {
      if (performance.now() >= deadline) {
        throw new Error(`${node.name} does not report a healthy, balanced cluster`);
      }
      await setTimeout(POLL_INTERVAL_MS);
    }
  }
}

/** Polls `GET /health/ready`, and returns whether the node was ready every time. */
export async function staysReady(node: NodeProcess, durationMs: number): Promise<boolean> {
  const deadline = performance.now() + durationMs;

  while (performance.now() < deadline) {
    const { ready } = await fetchJson<Readiness>(node, "/health/ready");
    if (!ready) {
      return false;
    }
    await setTimeout(POLL_INTERVAL_MS);
  }
  return true;
}

export async function fetchPeerReport(
  node: NodeProcess,
  { outage, nodes }: { outage: Outage; nodes: readonly NodeProcess[] },
): Promise<PeerReport> {
  const [{ health, members }, readiness] = await Promise.all([
    fetchJson<Ring>(node, "/ring"),
    fetchJson<Readiness>(node, "/health/ready"),
  ]);
  const memberOf = ({ name }: NodeProcess) => members.find((member) => member.name === name);

  const namesUnreachablePeers = (issues: Issue[] = []) => {
    const ids = issues
      .filter(({ code }) => code === "peer-unreachable")
      .map(({ member }) => member);
    return nodes
      .filter((peer) => peer !== node)
      .every((peer) => ids.includes(memberOf(peer)?.id) === outage.blocks(node, peer));
  };

  return {
    health,
    isRingCorrect: namesUnreachablePeers(memberOf(node)?.issues),
    isReadinessCorrect: namesUnreachablePeers(readiness.issues),
  };
}

async function fetchJson<T>({ url }: NodeProcess, path: string): Promise<T> {
  const response = await fetch(url + path, { signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS) });
  return (await response.json()) as T;
}
