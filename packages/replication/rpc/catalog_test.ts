import assert from "node:assert/strict";
import { MAX_KEY_BYTES } from "@dnd/api";
import { encode, internalKey, type RpcName } from "@dnd/protocol";
import { RoutingTable } from "../placement/routing_table.ts";
import { decodeRequest, RPCS } from "./catalog.ts";
import { MAX_MESSAGE_ENTRIES } from "./transport.ts";

function times<T>(count: number, item: T): T[] {
  return Array.from({ length: count }, () => item);
}

describe("decodeRequest", () => {
  const refusals: [RpcName, object, RegExp][] = [
    ["Read", { keys: times(501, "a") }, /501 keys/],
    ["Replicate", { update: { entries: times(501, {}) } }, /501 entries/],
    ["Repair", { update: { entries: times(100_000, {}) } }, /more than 100000 fields/],
    ["GetDigests", { partitions: times(1_025, 0) }, /1025 partitions/],
    ["GetDigests", { partitions: [1_024] }, /0 to 1023/],
    ["Scan", { position: 2 ** 48 }, /0 to 281474976710655/],
    ["ListVersions", { buckets: [65_536] }, /0 to 65535/],
  ];
  for (const [name, request, message] of refusals) {
    it(`refuses an excessive ${name} request`, () => {
      const body = encode(`${name}Request`, request);
      assert.throws(() => decodeRequest(name, body), { code: "invalid-request", message });
    });
  }
});

describe("RPCS", () => {
  it("leaves room for a full Read of the longest keys", () => {
    const keys = times(MAX_MESSAGE_ENTRIES, internalKey("p", "k".repeat(MAX_KEY_BYTES)));
    assert(encode("ReadRequest", { keys }).length < RPCS.Read.limits.bytes);
  });
});

describe("RoutingTable.checkLimits", () => {
  it("refuses a table with too many registrations", () => {
    const table = new RoutingTable("self");
    const registrations = Array.from({ length: 16_385 }, (_, index) => ({
      memberId: `member${index}`,
      revision: 1,
      partitions: Uint8Array.of(1),
    }));

    assert.throws(
      () => table.checkLimits({ ...table.toMessage(), registrations }),
      /16384 registrations/,
    );
  });
});
