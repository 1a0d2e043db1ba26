import { decode, encode, type MessageInput, type Packet } from "@dnd/protocol";
import { expect } from "chai";
import { FloodGuard, MAX_SYNC_REQUESTS_PER_WINDOW, MAX_UPDATES_PER_WINDOW } from "./flood_guard.ts";

function packetOf(fields: MessageInput<"Packet">): Packet {
  return decode("Packet", encode("Packet", fields));
}

describe("FloodGuard", () => {
  it("passes only pings and refutations during a flood of updates", () => {
    const guard = new FloodGuard();
    guard.admit(
      packetOf({ updates: Array.from({ length: MAX_UPDATES_PER_WINDOW }, () => ({})) }),
      0,
    );
    const packet = packetOf({
      sender: "a",
      ping: { sequence: 1 },
      updates: [{ id: "b" }, { id: "a" }],
    });

    expect(guard.admit(packet, 1)).to.deep.equal({ ...packet, updates: packet.updates.slice(1) });
    expect(guard.admit(packet, 1_000)).to.equal(packet);
  });

  it("ignores excess sync requests", () => {
    const guard = new FloodGuard();
    const packet = packetOf({ syncRequest: {} });

    const admitted = Array.from({ length: 1_000 }, () => guard.admit(packet, 0).syncRequest);

    expect(admitted.filter(Boolean)).to.have.length(MAX_SYNC_REQUESTS_PER_WINDOW);
  });
});
