import { Clock, compareVersions, HOUR_MS, nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import { KeyState } from "./key_state.ts";
import { toUpdateRequest } from "./operations.ts";

describe("KeyState", () => {
  function patchedState(): KeyState {
    const clock = new Clock();
    const state = new KeyState("k", undefined, { ballot: nextVersion(clock.now()), clock });
    state.update(toUpdateRequest({ op: "patch", key: "k", value: Buffer.from('{"a":1}') }, 100));
    return state;
  }

  it("does not show a patched value before it is finished", () => {
    expect(() => patchedState().found).to.throw("Invariant violated");
  });

  it("shows a key as absent that was patched and then deleted", () => {
    const state = patchedState();
    state.update(toUpdateRequest({ op: "delete", key: "k" }, 100));
    state.finish();

    expect(state.found.current).to.equal(undefined);
  });

  it("starts the grace period at the delete of an expired value, however old its version is", () => {
    const clock = new Clock();
    const now = Math.floor(clock.now());
    const version = nextVersion(now - 100 * HOUR_MS);
    const expired = { key: "k", version, value: Buffer.from("1"), expiresAt: now - 1000 };
    // The round has begun before the expiry.
    const state = new KeyState("k", expired, { ballot: nextVersion(now - 2000), clock });

    const { entry } = state.update({ key: "k", change: () => ({ next: null, result: undefined }) });

    expect(compareVersions(entry.version, version)).to.be.above(0);
    expect(entry.receivedAt).to.be.at.least(now);
  });
});
