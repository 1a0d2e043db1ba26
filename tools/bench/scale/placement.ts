import { randomUUID } from "node:crypto";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { setImmediate, setTimeout } from "node:timers/promises";
import { DndError } from "@dnd/client";
import { type Peer, Replicator } from "@dnd/replication";
import { VersionedMap } from "@dnd/store";

const MEMBER_COUNT = 100;
const ZONE_COUNT = 3;
const CHANGE_COUNT = 20;

/** Long enough for the round of rebalancing that follows a change. */
const CHANGE_INTERVAL_MS = 200;

/** Measures one replicator while its members change. The peers exist only in its member list. */
export async function measurePlacementStall(): Promise<void> {
  await using map = await VersionedMap.open();
  let peers: Peer[] = [];
  const replicator = new Replicator({
    map,
    self: { id: randomUUID(), zone: "zone-0" },
    replicationFactor: 3,
    peers: () => peers,
    hasSeeds: () => false,
    saveSnapshot: () => Promise.resolve(),
    async transport() {
      // Like a real RPC, this one takes at least one turn of the event loop.
      await setImmediate();
      throw new DndError("unavailable", "The peer does not exist");
    },
  });
  await setTimeout(CHANGE_INTERVAL_MS);

  const eventLoopDelay = monitorEventLoopDelay({ resolution: 1 });
  eventLoopDelay.enable();
  for (let change = 0; change < CHANGE_COUNT; change++) {
    await setTimeout(CHANGE_INTERVAL_MS);
    peers = Array.from({ length: MEMBER_COUNT - 1 }, (_, index) => randomMember(index));
    replicator.membersChanged();
  }
  await setTimeout(CHANGE_INTERVAL_MS);
  eventLoopDelay.disable();
  await replicator.close();

  const stallMs = Math.round(eventLoopDelay.max / 1e6);
  console.log(`placement for ${MEMBER_COUNT} members: longest stall ${stallMs} ms`);
}

function randomMember(index: number): Peer {
  const id = randomUUID();
  return { id, address: id, zone: `zone-${index % ZONE_COUNT}`, isAlive: true };
}
