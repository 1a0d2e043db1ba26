import { inspect } from "node:util";
import { expect } from "chai";
import process from "node:process";
import { resolveNodeOptions, resolveSettings } from "./options.ts";

describe("resolveSettings", () => {
  it("names the default data directory after the peer port", () => {
    expect(resolveSettings({ port: 5001 }).dataDir).to.equal(".dnd/5001");
  });

  it("derives the web port from the server port", () => {
    expect(resolveSettings({ serverPort: 7000 }).webPort).to.equal(7080);
    expect(resolveSettings({ serverPort: 0 }).webPort).to.equal(0);
  });

  it("binds the HTTP API to the gossip address by default", () => {
    expect(resolveSettings({}).serverAddress).to.equal("127.0.0.1");
    expect(resolveSettings({ address: "[::1]" }).serverAddress).to.equal("::1");
  });

  it("accepts an advertised IPv6 address with or without brackets", () => {
    expect(resolveSettings({ advertise: "::1" }).advertise).to.equal("[::1]");
    expect(resolveSettings({ advertise: "[::1]:5000" }).advertise).to.equal("[::1]:5000");
  });

  it("allows an unprotected public address if insecure is set", () => {
    expect(() => resolveSettings({ address: "0.0.0.0", insecure: true })).not.to.throw();
  });

  for (const runtime of ["Deno", "Bun"]) {
    it(`refuses a key file on ${runtime}`, () => {
      const versionKey = runtime.toLowerCase();
      process.versions[versionKey] = "1.0.0";

      try {
        expect(() => resolveSettings({})).not.to.throw();
        expect(() => resolveSettings({ keyFile: "key" })).to.throw(`keyFile on ${runtime}`);
      } finally {
        Reflect.deleteProperty(process.versions, versionKey);
      }
    });
  }

  const invalidLabels = {
    "is empty": "",
    "is blank": " ",
    "starts with a space": " a",
    "ends with a space": "a ",
    "ends with a line break": "a\n",
    "has a control character": "a\u001bb",
    "has an invisible character": "a\u200bb",
    "has a lone surrogate": "a\ud800",
    "has too many characters": "a".repeat(65),
    "has too many bytes": "é".repeat(33),
    "has too many bytes once it is escaped": '"'.repeat(33),
  };
  for (const [title, label] of Object.entries(invalidLabels)) {
    it(`rejects a group or a zone that ${title}`, () => {
      expect(() => resolveSettings({ group: label })).to.throw(/Invalid group .*expected/);
      expect(() => resolveSettings({ zone: label })).to.throw(/Invalid zone .*expected/);
    });
  }

  it("accepts a group and a zone of up to 64 bytes", () => {
    for (const label of ["1", "rack 7/b", "a".repeat(64), "é".repeat(32)]) {
      const labels = { group: label, zone: label };
      expect(resolveSettings(labels)).to.include(labels);
    }
  });

  const invalidCases: { title: string; options: object; message: RegExp }[] = [
    {
      title: "a port that is out of range",
      options: { port: 65_536 },
      message: /port 65536.*65535/,
    },
    {
      title: "a malformed duration",
      options: { replaceAfter: "soon" },
      message: /replaceAfter "soon".*duration/,
    },
    {
      title: "an unknown option",
      options: { prot: 1 },
      message: /Unknown option: prot/,
    },
    {
      title: "a seed without a port",
      options: { seeds: ["10.0.0.7"] },
      message: /10\.0\.0\.7.*host:port/,
    },
    {
      title: "a random port with the default data directory",
      options: { port: 0 },
      message: /Set dataDir or ephemeral/,
    },
    {
      title: "a data directory for an ephemeral node",
      options: { ephemeral: true, dataDir: "data" },
      message: /dataDir "data"/,
    },
    {
      title: "a peer port that collides with the default web port",
      options: { port: 6080 },
      message: /peer port \(6080\).*web port \(6080\)/,
    },
    {
      title: "a TLS certificate without its key",
      options: { tlsCert: "cert.pem" },
      message: /tlsKey/,
    },
    {
      title: "a public gossip address without encryption",
      options: { address: "0.0.0.0" },
      message: /"0\.0\.0\.0".*keyFile/,
    },
    {
      title: "a public HTTP address without authentication",
      options: { address: "0.0.0.0", keyFile: "keys" },
      message: /"0\.0\.0\.0".*tokenFile/,
    },
  ];
  for (const { title, options, message } of invalidCases) {
    it(`rejects ${title}`, () => {
      expect(() => resolveSettings(options)).to.throw(message);
    });
  }
});

describe("resolveNodeOptions", () => {
  for (const options of [{}, { dataDir: undefined }, { ephemeral: false }, { port: 5000 }]) {
    it(`names both ways to keep the data, if it is given ${inspect(options)}`, () => {
      expect(() => resolveNodeOptions(options)).to.throw(/dataDir.*ephemeral: true/);
    });
  }

  it("defaults to a free peer port and no HTTP port", () => {
    expect(resolveNodeOptions({ ephemeral: true })).to.include({
      port: 0,
      ephemeral: true,
      serverPort: "off",
      webPort: "off",
    });
  });

  it("makes a node with a data directory persistent", () => {
    const settings = resolveNodeOptions({ dataDir: "data" });

    expect(settings).to.include({ ephemeral: false, dataDir: "data" });
  });

  it("opens only the server port for the http option", () => {
    const settings = resolveNodeOptions({ ephemeral: true, http: { port: 7000 } });

    expect(settings).to.include({ serverPort: 7000, webPort: "off" });
  });

  it("leaves resolved settings unchanged", () => {
    const settings = resolveSettings({});

    expect(resolveNodeOptions(settings)).to.deep.equal(settings);
  });
});
