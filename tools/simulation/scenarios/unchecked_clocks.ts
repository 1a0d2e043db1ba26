// Updates that only the clocks can order, and those of a node that has yet to check its clock.
import type { Rpc } from "../cluster/network.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { HOUR_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { create, INCREMENT, interleaving, type Stage, STEP_MS } from "./interleaving.ts";
import type { Scenario } from "./scenario.ts";

export const UNCHECKED_CLOCK_SCENARIOS: readonly Scenario[] = [
  ...["absent", "deleted"].map((state) =>
    interleaving(
      `write-during-create-${state}`,
      `orders a create before a concurrent write that it has missed (${state} key)`,
      async (stage, [first, , , writer]) => {
        if (state === "deleted") {
          await stage.call(first, { kind: "write" });
          await sleep(STEP_MS);
        }
        await writeDuringCreate(stage, writer, first);
      },
    ),
  ),
  ...["slow-writer", "fast-proposer"].map((fault) =>
    interleaving(
      `write-during-create-${fault}`,
      `orders a create before a concurrent write that it has missed (${fault})`,
      async (stage, [first, , , writer, proposer]) => {
        const wrong = fault === "slow-writer" ? writer : proposer;
        const offsetMs = (wrong === writer ? -3 : 3) * HOUR_MS;
        const releaseTime = await restartWithWrongClock(stage, wrong, { offsetMs, peer: first });

        setTimeout(releaseTime, wrong === writer ? STEP_MS / 2 : 2 * STEP_MS);
        await writeDuringCreate(stage, writer, proposer);
      },
    ),
  ),
  interleaving(
    "expiry-by-fast-proposer",
    "does not let an update judge a TTL by a clock that no peer has checked",
    async (stage, [first, , , , proposer]) => {
      await stage.expect(first, { kind: "increment", by: 1, ttlMs: HOUR_MS }, 1);
      const offsetMs = 3 * HOUR_MS;
      setTimeout(await restartWithWrongClock(stage, proposer, { offsetMs, peer: first }), STEP_MS);

      await stage.call(proposer, INCREMENT);
      // Its reads would hide the value until it knows the time of a second peer.
      proposer.crash();
    },
  ),
];

/** A write finds no value, and reaches the replicas only after a create has succeeded. */
async function writeDuringCreate(
  stage: Stage,
  writer: SimulatedNode,
  proposer: SimulatedNode,
): Promise<void> {
  const release = stage.hold("write", writer);
  const { outcome } = await stage.begin(writer, { kind: "write", value: 1 });
  await stage.expect(proposer, create(2), 2);
  release();
  await outcome;
}

/** The node learns the time of only one peer, and only once the returned function is called. */
async function restartWithWrongClock(
  { cluster: { network } }: Stage,
  node: SimulatedNode,
  { offsetMs, peer }: { offsetMs: number; peer: SimulatedNode },
): Promise<() => void> {
  await node.stop();
  node.clockOffsetMs = offsetMs;
  const isAsking = ({ name, from }: Rpc) => name === "GetTime" && from === node.id;
  network.hold((rpc) => isAsking(rpc) && rpc.to !== peer.id);
  const release = network.hold(isAsking);
  await node.start();
  await sleep(3 * SECOND_MS);
  return release;
}
