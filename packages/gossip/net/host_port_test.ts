import { expect } from "chai";
import { formatHostPort, parseHostPort } from "./host_port.ts";

describe("parseHostPort()", () => {
  it("lowercases the host and applies the default port", () => {
    expect(parseHostPort("Node-1", 5000)).to.deep.equal({ host: "node-1", port: 5000 });
  });

  for (const text of ["", ":5000", "::1:5000", "[10.0.0.7]:5000", "10.0.0:5000", "a b:1", "a:b"]) {
    it(`rejects the malformed address "${text}"`, () => {
      expect(() => parseHostPort(text)).to.throw(TypeError, "expected host:port");
    });
  }

  it("gives every spelling of an IPv6 address the same host", () => {
    for (const text of ["fd00::7", "FD00:0:0:0:0:0:0:7", "[fd00::0007]", "[fd00:0::7]:5000"]) {
      expect(parseHostPort(text, 5000)).to.deep.equal({ host: "fd00::7", port: 5000 });
    }
  });

  it("requires a port if there is no default", () => {
    expect(() => parseHostPort("node")).to.throw(TypeError, "the port is missing");
  });

  it("rejects a port that is out of range", () => {
    expect(() => parseHostPort("node:65536")).to.throw(TypeError, "above 65535");
  });
});

describe("formatHostPort()", () => {
  it("reverses parseHostPort()", () => {
    for (const text of ["10.0.0.7:5000", "db-1.internal:1", "[::1]:65535", "localhost:0"]) {
      const { host, port } = parseHostPort(text);
      expect(formatHostPort(host, port)).to.equal(text);
    }
  });

  it("formats an IPv4-mapped address as plain IPv4", () => {
    expect(formatHostPort("::ffff:10.0.0.7", 5000)).to.equal("10.0.0.7:5000");
  });
});
