// Requests that are still waiting for a quorum when replicas hand their partition off.
import { DndError, hasCode } from "@dnd/api";
import {
  BUCKETS_PER_PARTITION,
  partitionOf,
  POSITIONS_PER_BUCKET,
  type RpcName,
} from "@dnd/protocol";
import type { ClientRequest, Replicator } from "@dnd/replication";
import type { Rpc } from "../cluster/network.ts";
import { invariant } from "../invariant_violation.ts";
import { requestWithin, SECOND_MS, sleep } from "../virtual_time.ts";
import { awaitState, KEY, put, rankNodes } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

const SPREADING_RPCS: readonly RpcName[] = ["Replicate", "Repair", "Offer", "ListVersions"];

/** Resolves to whether a quorum request has found {@linkcode KEY}. */
type Search = (coordinator: Replicator["coordinator"], request: ClientRequest) => Promise<boolean>;

/**
 * Two replicas have missed a write, and only they answer a request. They are a minority of five,
 * but a majority of the three that remain after the handoffs, which bring them the write.
 */
function acrossHandoff(request: string, rpcName: RpcName, search: Search): Scenario {
  return {
    id: `${request}-across-handoff`,
    title: `does not decide a quorum ${request} by responses from before a handoff`,
    size: 5,
    async run(cluster) {
      const { network } = cluster;
      const [stale, staying, reader, ...outgoing] = rankNodes(cluster, KEY);
      const staleIds = [stale.id, reader.id];
      network.shouldDrop = ({ name, from, to }) => {
        if (SPREADING_RPCS.includes(name) && (staleIds.includes(from) || staleIds.includes(to))) {
          throw new DndError("overloaded", "The replica is busy");
        }
        return false;
      };
      await put(staying, { key: KEY, w: "quorum" });

      const isRequest = ({ name, from }: Rpc) => name === rpcName && from === reader.id;
      network.hold((rpc) => isRequest(rpc) && rpc.to === staying.id);
      const resumeOutgoing = network.hold((rpc) => isRequest(rpc) && rpc.to !== stale.id);
      const resumeHandoffs = network.hold(({ name }) => name === "GetDigests");
      await reader.replicator.membership.setReplicationFactor(3);

      const handOff = async () => {
        // A list asks further replicas only after a second.
        await sleep(rpcName === "List" ? 1_200 : 200);
        network.heal();
        resumeHandoffs();
        for (const node of outgoing) {
          await awaitState(node, KEY, "released");
        }
        resumeOutgoing();
      };
      const [isFound] = await Promise.all([
        search(reader.replicator.coordinator, requestWithin(30 * SECOND_MS)),
        handOff(),
      ]);
      invariant(isFound, `A quorum ${request} has missed a quorum write`);
    },
  };
}

export const HANDOFF_QUORUM_SCENARIOS: readonly Scenario[] = [
  acrossHandoff("read", "Read", async (coordinator, request) => {
    const entry = await coordinator.execute({ op: "get", key: KEY }, { r: "quorum", request });
    return entry !== undefined;
  }),
  acrossHandoff("update", "Paxos", async (coordinator, request) => {
    // An increment fails if it finds the text. An update that may change nothing would start with a
    // quorum read, and so repair the two replicas.
    try {
      await coordinator.execute({ op: "increment", key: KEY, by: 1 }, { request });
      return false;
    } catch (error) {
      if (hasCode(error, "wrong-type")) {
        return true;
      }
      throw error;
    }
  }),
  acrossHandoff("list", "List", async (coordinator, request) => {
    const query = {
      prefix: "",
      after: "",
      limit: 10,
      includeValues: true,
      r: "quorum",
    } as const;
    const { entries } = await coordinator.list(query, request);
    return entries.length === 1;
  }),
  acrossHandoff("scan", "Scan", async (coordinator, request) => {
    const position = partitionOf(KEY) * BUCKETS_PER_PARTITION * POSITIONS_PER_BUCKET;
    const query = { prefix: "", position, count: 10 };
    const { keys } = await coordinator.scan(query, { r: "quorum", request });
    return keys.includes(KEY);
  }),
];
