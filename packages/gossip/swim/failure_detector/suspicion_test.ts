import { MemberState, type MemberUpdate } from "@dnd/protocol";
import { createClock } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { memberUpdate } from "../_test_utils.ts";
import { createContext } from "../context.ts";
import type { Timer } from "../environment.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import { Random } from "../random.ts";
import { TIMINGS } from "../timing.ts";
import { Suspicions } from "./suspicion.ts";
import { suspicionTimeoutMs } from "./suspicion_timeout.ts";

const TIMEOUT_MS = suspicionTimeoutMs(TIMINGS.lan, {
  clusterSize: 2,
  confirmations: 0,
  possibleConfirmations: 0,
});

/** Returns a node that has suspected its only peer for almost the whole timeout. */
function suspectPeer() {
  const clock = createClock();
  const firedTimers: Timer["name"][] = [];
  const fire = (timer: Timer) => {
    firedTimers.push(timer.name);
    if (timer.name === "check-suspicion") {
      suspicions.check(timer);
    }
  };
  const { membership, table, ...context } = createContext(memberUpdate(), {
    cluster: "test",
    identity: { id: "0".repeat(16) },
    timing: TIMINGS.lan,
    environment: {
      uptimeMs: () => clock.now,
      wallClockMs: () => clock.now,
      random: new Random(() => 0.5),
      send: () => {},
      notify: () => {},
      schedule: (delayMs, timer) => void clock.setTimeout(() => fire(timer), delayMs),
    },
  });
  const suspicions = new Suspicions({ ...context, membership, table });

  const id = "b".repeat(32);
  const hear = (fields: Partial<MemberUpdate>) =>
    membership.apply(memberUpdate({ id, address: "127.0.0.1:5001", ...fields }));
  hear({});
  const peer = table.get(id) as MemberRecord;
  suspicions.suspect(peer);
  clock.tick(TIMEOUT_MS - 10);
  firedTimers.length = 0;

  return { clock, suspicions, peer, hear, firedTimers };
}

describe("Suspicions", () => {
  const suspected = { state: MemberState.suspect, suspectedBy: ["c".repeat(32)] };

  it("declares a member dead that another node has also suspected in the same incarnation", () => {
    const { clock, peer, hear } = suspectPeer();

    hear(suspected);
    clock.tick(10);

    expect(peer.update.state).to.equal(MemberState.dead);
  });

  for (const later of [{ incarnation: 2 }, { generation: 1 }]) {
    it(`does not apply a timeout to the suspicion of a later ${Object.keys(later).join()}`, () => {
      const { clock, peer, hear, firedTimers } = suspectPeer();

      hear({ ...suspected, ...later });
      clock.tick(2 * TIMEOUT_MS);

      expect(peer.update.state).to.equal(MemberState.suspect);
      expect(firedTimers).to.include("confirm-suspicion");
    });
  }

  it("gives a member that has refuted a suspicion the whole timeout for the next", () => {
    const { clock, suspicions, peer, hear } = suspectPeer();

    hear({ incarnation: 2 });
    suspicions.suspect(peer);

    clock.tick(TIMEOUT_MS - 10);
    expect(peer.update.state).to.equal(MemberState.suspect);
    clock.tick(10);
    expect(peer.update.state).to.equal(MemberState.dead);
  });

  it("defers the report of a death by the age of the latest suspicion", () => {
    const { peer, hear } = suspectPeer();

    hear({ ...suspected, incarnation: 2 });
    hear({ state: MemberState.dead, incarnation: 2 });

    expect(peer.update.state).to.equal(MemberState.suspect);
  });
});
