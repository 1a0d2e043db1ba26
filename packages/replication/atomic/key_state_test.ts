import { Clock, nextVersion } from "@dnd/store/replica";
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
});
