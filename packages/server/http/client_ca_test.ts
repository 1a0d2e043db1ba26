import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import https from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { GENEROUS_TIMEOUT, waitUntil } from "../_test_utils.ts";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { httpAddressOf, testdataPath } from "./_test_utils.ts";

const readPem = (name: string) => readFileSync(testdataPath(name), "utf8");

const CA = readPem("ca.pem");
const OTHER_CA = readPem("other_ca.pem");
/** Signed by `CA`, and valid until 2049. */
const CLIENT = { cert: readPem("cert.pem"), key: readPem("key.pem") };
/** Signed by an intermediate of `OTHER_CA`, which expires on 2 January 2048. */
const OTHER_CLIENT = { ...CLIENT, cert: readPem("other_chain.pem") };

describe("client certificates", () => {
  const { now } = Date;
  const directory = useTemporaryDirectory();
  let tlsClientCa: string;
  let node: DndNode;
  let address: string;

  beforeEach(async () => {
    tlsClientCa = join(directory(), "ca.pem");
    await writeFile(tlsClientCa, CA + OTHER_CA);
    const serverFiles = { tlsCert: testdataPath("cert.pem"), tlsKey: testdataPath("key.pem") };
    node = await createNode({ ephemeral: true, http: {}, ...serverFiles, tlsClientCa });
    address = httpAddressOf(node);
  });

  afterEach(async () => {
    Date.now = now;
    await node.close();
  });

  /** An agent resumes its previous TLS session whenever it connects. */
  const createAgent = (options: https.AgentOptions = {}) => new https.Agent({ ca: CA, ...options });

  async function get(agent: https.Agent, path: string): Promise<IncomingMessage> {
    const request = https.get(`https://${address}${path}`, { agent });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return response;
  }

  async function statusOf(agent: https.Agent, path = "/kv"): Promise<number | undefined> {
    const response = await get(agent, path);
    await text(response);
    return response.statusCode;
  }

  async function statusesOfTwoConnections(options: https.AgentOptions) {
    const agent = createAgent(options);
    return [await statusOf(agent), await statusOf(agent)];
  }

  async function trustOnly(ca: string): Promise<void> {
    await writeFile(tlsClientCa, ca);
    await node.reload();
  }

  it("are presented by a client with the options ca, cert and key", async () => {
    const urls = [`https://${address}`];
    await using client = createClient({ urls, ca: CA, ...CLIENT, ...GENEROUS_TIMEOUT });

    expect(await client.get("a")).to.equal(undefined);
  });

  for (const maxVersion of ["TLSv1.2", "TLSv1.3"] as const) {
    it(`are required in new and resumed ${maxVersion} sessions`, async () => {
      expect(await statusesOfTwoConnections({ maxVersion })).to.deep.equal([401, 401]);
      for (const client of [CLIENT, OTHER_CLIENT]) {
        expect(await statusesOfTwoConnections({ maxVersion, ...client })).to.deep.equal([200, 200]);
      }
    });

    it(`must be signed by the node's CA in another ${maxVersion} server too`, async () => {
      const serverOptions = { ca: [CA, OTHER_CA], requestCert: true, rejectUnauthorized: false };
      const server = https.createServer({ ...CLIENT, ...serverOptions }, node.handler);
      await once(server.listen(0, "127.0.0.1").unref(), "listening");
      address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
      await trustOnly(CA);

      const anonymous = await statusesOfTwoConnections({ maxVersion });
      const untrusted = await statusesOfTwoConnections({ maxVersion, ...OTHER_CLIENT });
      const agent = createAgent({ maxVersion, ...CLIENT });
      const trusted = [await statusOf(agent), await statusOf(agent)];
      await trustOnly(OTHER_CA);
      const revoked = await statusOf(agent);
      server.close();

      expect([...anonymous, ...untrusted, revoked]).to.deep.equal([401, 401, 401, 401, 401]);
      expect(trusted).to.deep.equal([200, 200]);
    });
  }

  it("are not required for health checks", async () => {
    expect(await statusOf(createAgent(), "/health")).to.equal(200);
  });

  it("stay trusted if the reloaded file has no certificate", async () => {
    await assert.rejects(trustOnly(""), { code: "invalid-argument" });

    expect(await statusOf(createAgent(CLIENT))).to.equal(200);
  });

  const revocations = {
    "their CA is removed": () => trustOnly(CA),
    "their chain expires": () => {
      Date.now = () => Date.UTC(2048, 5);
    },
  };
  for (const [event, revoke] of Object.entries(revocations)) {
    it(`lose their connections when ${event}, and others keep theirs`, async () => {
      const revokedAgent = createAgent({ ...OTHER_CLIENT, keepAlive: true });
      const revokedWatch = await get(revokedAgent, "/watch");
      const ended = assert.rejects(text(revokedWatch), { code: "ECONNRESET" });
      const idleResponse = await get(revokedAgent, "/kv");
      const idleSocket = idleResponse.socket;
      await text(idleResponse);
      const validWatch = await get(createAgent(CLIENT), "/watch");
      let received = "";
      validWatch.on("data", (chunk: Buffer) => (received += chunk.toString()));

      await revoke();

      await waitUntil("both are closed", () => idleSocket.closed && revokedWatch.destroyed);
      await ended;
      expect(await statusOf(revokedAgent)).to.equal(401);
      await node.put("later", 1);
      await waitUntil("the change arrives", () => received.includes("later"));
    });
  }
});
