import { expect } from "chai";
import type { SavedMembership } from "../swim/saved_membership.ts";
import { type GossipOptions, resolveOptions } from "./options.ts";

describe("resolveOptions()", () => {
  function expectRejected(options: GossipOptions, message: string): void {
    expect(() => resolveOptions(options)).to.throw(TypeError, message);
  }

  it("rejects a non-loopback address without keys", () => {
    expectRejected({ address: "0.0.0.0" }, "without keys");
  });

  it("rejects a host name as the address to bind", () => {
    expectRejected({ address: "localhost" }, "expected an IP address");
  });

  it("rejects a malformed id", () => {
    expectRejected({ id: "x" }, "32 lowercase hexadecimal digits");
  });

  it("rejects a key of the wrong length", () => {
    expectRejected({ keys: [new Uint8Array(31)] }, "key 1");
  });

  it("rejects a malformed seed", () => {
    expectRejected({ seeds: ["a:b:c"] }, "host:port");
  });

  it("rejects a malformed saved membership", () => {
    expectRejected({ savedMembership: {} as SavedMembership }, "Invalid savedMembership");
  });

  it("rejects metadata that is too large", () => {
    expectRejected({ metadata: { text: "x".repeat(512) } }, "at most 512");
  });
});
