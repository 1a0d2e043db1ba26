// What the nodes tell an operator during an outage.
import { setTimeout } from "node:timers/promises";
import type { Issue } from "@dnd/api";
import type { NodeProcess } from "@dnd/harness";
import type { Outage } from "./outages.ts";

const POLL_INTERVAL_MS = 500;

/** How one node reports the peers that it cannot call. */
export interface PeerReport {
  health: string;
  /** Whether its own issues in `GET /ring` name exactly those peers. */
  isRingCorrect: boolean;
  /** Whether its issues in `GET /health/ready` name exactly those peers. */
  isReadinessCorrect: boolean;
}

/** Polls `GET /health/ready`, and returns whether the node was ready every time. */
export async function staysReady(node: NodeProcess, durationMs: number): Promise<boolean> {
  const deadline = performance.now() + durationMs;

  while (performance.now() < deadline) {
    const { ready } = await node.client.readiness();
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
    node.client.ring(),
    node.client.readiness(),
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
