import { writeFileSync } from "node:fs";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { expect } from "chai";
import { testdataPath } from "../http/_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { runInProcess, useTemporaryDirectory } from "./_test_utils.ts";

describe("a command with the wrong port or scheme @slow", () => {
  const directory = useTemporaryDirectory();
  let plain: DndNode;
  let secure: DndNode;

  before(async () => {
    const keyFile = join(directory(), "cluster.key");
    writeFileSync(keyFile, randomBytes(32).toString("base64"));
    plain = await createNode({ ephemeral: true, http: {}, redisPort: 0 });
    secure = await createNode({
      ephemeral: true,
      keyFile,
      redisPort: 0,
      http: {},
      tlsCert: testdataPath("cert.pem"),
      tlsKey: testdataPath("key.pem"),
      tlsClientCa: testdataPath("ca.pem"),
    });
  });

  after(() => Promise.all([plain.close(), secure.close()]));

  const certificate = `--tls-cert ${testdataPath("cert.pem")} --tls-key ${testdataPath("key.pem")}`;
  const cases: [name: string, url: () => string, message: string][] = [
    ["the peer port", () => plain.gossipAddress, "is the port between nodes"],
    ["https for the peer port", () => `https://${plain.gossipAddress}`, "port between nodes"],
    ["an encrypted peer port", () => secure.gossipAddress, "encrypted port between nodes"],
    ["the Redis port", () => `${plain.redisAddress}`, "Redis port"],
    ["a Redis port with TLS", () => `https://${secure.redisAddress} ${certificate}`, "Redis port"],
    ["https for http", () => `https://${plain.httpAddress}`, "Use http://"],
    ["http for https", () => `${secure.httpAddress}`, "Use https://"],
  ];

  for (const [name, url, message] of cases) {
    it(`names the mistake for ${name}`, async () => {
      const options = `--url ${url()} --tls-ca ${testdataPath("ca.pem")}`;
      const commands = ["status", "put a 1", "ls", "watch", "lock a --wait 5s"];

      for (const command of commands) {
        const isLock = command.startsWith("lock");
        const suffix = isLock ? " -- true" : "";
        const { exitCode, stderr } = await runInProcess(`${command} ${options}${suffix}`);
        expect(stderr, command).to.include(message);
        expect(exitCode, command).to.equal(isLock ? 1 : 3);
      }
    });
  }
});
