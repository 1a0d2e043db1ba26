import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { parseHostPort } from "@dnd/gossip";
import {
  encode,
  encodeDatagram,
  Keyring,
  PROTOCOL_REVISION,
  RPC_CONTENT_TYPE,
  RPC_ERROR_STATUS,
  type RpcErrorCode,
} from "@dnd/protocol";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { startStubServer, type StubServer, useTemporaryDirectory } from "../_test_utils.ts";
import type { CheckOptions } from "./check.ts";
import { diagnose } from "./diagnose.ts";

function generateKey(): string {
  return randomBytes(32).toString("base64");
}

/** Returns the failed checks as lines of `<check>: <detail>`; an empty string if all passed. */
async function failures(address: string, options: Partial<CheckOptions> = {}): Promise<string> {
  const results = await diagnose(parseHostPort(address), { cluster: "dnd", ...options });
  return results
    .filter(({ isOk }) => !isOk)
    .map(({ check, detail }) => `${check}: ${detail}`)
    .join("\n");
}

/** Starts a peer port that rejects every RPC with `code`. A healthy node says `wrong-node`. */
function startPeerPort(code: RpcErrorCode): Promise<StubServer> {
  return startStubServer((_request, response) => {
    response.removeHeader("Dnd-Node");
    response.writeHead(RPC_ERROR_STATUS[code], {
      "Content-Type": RPC_CONTENT_TYPE,
      "Dnd-Revision": PROTOCOL_REVISION,
    });
    response.end(encode("RpcError", { code, message: "Rejected", cluster: "dnd", nodeId: "a" }));
  });
}

/** Starts a healthy peer port whose UDP side responds to every datagram with `response`. */
async function startGossipingPeer(response: Uint8Array): Promise<StubServer> {
  const server = await startPeerPort("wrong-node");
  const { host, port } = parseHostPort(server.address);

  const socket = createSocket("udp4");
  socket.on("message", (_datagram, sender) => socket.send(response, sender.port, sender.address));
  await once(socket.bind(port, host), "listening");

  async function close(): Promise<void> {
    socket.close();
    await server.close();
  }

  return { address: server.address, close, [Symbol.asyncDispose]: close };
}

function encodeAck(timeMs: number): Uint8Array {
  return encodeDatagram({ cluster: "dnd", sender: "a", ack: { sequence: 1, timeMs } });
}

describe("diagnose()", () => {
  describe("against a running node", () => {
    const directory = useTemporaryDirectory();
    const key = generateKey();
    const keyring = Keyring.parse(key);
    let plainNode: DndNode;
    let encryptedNode: DndNode;

    before(async () => {
      const keyFile = join(directory(), "keys");
      const tokenFile = join(directory(), "tokens");
      await writeFile(keyFile, key);
      await writeFile(tokenFile, `admin ${generateKey()}`);

      plainNode = await createNode({ ephemeral: true, http: {}, tokenFile, insecure: true });
      encryptedNode = await createNode({ ephemeral: true, http: {}, tokenFile, keyFile });
    });

    after(() => Promise.all([plainNode.close(), encryptedNode.close()]));

    it("passes for an unencrypted node", async () => {
      expect(await failures(plainNode.gossipAddress)).to.equal("");
    });

    it("passes for an encrypted node, given its key", async () => {
      expect(await failures(encryptedNode.gossipAddress, { keyring })).to.equal("");
    });

    it("names the node's cluster if it differs", async () => {
      const expected = /^TCP: .*"dnd".*--cluster.*$/;
      const cluster = "other";

      expect(await failures(plainNode.gossipAddress, { cluster })).to.match(expected);
      expect(await failures(encryptedNode.gossipAddress, { cluster, keyring })).to.match(expected);
    });

    it("reports a missing key", async () => {
      const result = await failures(encryptedNode.gossipAddress);
      expect(result).to.match(/^TCP: .*encryption.*--key-file.*$/);
    });

    it("reports a key that the node does not expect", async () => {
      const result = await failures(plainNode.gossipAddress, { keyring });
      expect(result).to.match(/^TCP: .*omit --key-file.*$/i);
    });

    it("reports a wrong key", async () => {
      const wrongKeyring = Keyring.parse(generateKey());
      const result = await failures(encryptedNode.gossipAddress, { keyring: wrongKeyring });
      expect(result).to.match(/^TCP: .*same --key-file.*$/);
    });

    it("recognises the HTTP API port, whatever the key and cluster name", async () => {
      for (const { httpAddress = "" } of [plainNode, encryptedNode]) {
        for (const options of [{}, { keyring }, { cluster: "other" }]) {
          expect(await failures(httpAddress, options)).to.match(/^TCP: .*HTTP.*peer port/);
        }
      }
    });
  });

  it("reports a closed TCP port", async () => {
    const server = await startPeerPort("wrong-node");
    await server.close();

    expect(await failures(server.address)).to.match(/^TCP: .*refused/);
  });

  it("reports a server that is not a dnd node", async () => {
    await using server = await startStubServer((_request, response) => {
      response.removeHeader("Dnd-Node");
      response.writeHead(404).end("<h1>Not Found</h1>");
    });

    expect(await failures(server.address)).to.match(/^TCP: .*not a dnd node/);
  });

  it("reports an unsupported RPC version", async () => {
    await using server = await startPeerPort("unsupported-version");

    expect(await failures(server.address)).to.match(/^TCP: .*revision 5\b/);
  });

  it("reports an unsupported datagram version", async () => {
    const datagram = encodeAck(Date.now());
    const versionOffset = 1;
    datagram[versionOffset] = PROTOCOL_REVISION + 1;
    await using server = await startGossipingPeer(datagram);

    expect(await failures(server.address)).to.match(/^UDP: .*revision 5\b/);
  });

  it("reports a blocked UDP port", async () => {
    await using server = await startPeerPort("wrong-node");

    expect(await failures(server.address)).to.match(/^UDP: .*open the port/i);
  });

  it("reports clock skew", async () => {
    await using server = await startGossipingPeer(encodeAck(Date.now() - 55_000));

    expect(await failures(server.address)).to.match(/^clock: .*\b5\d{4} ms behind.*NTP/);
  });
});
