import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer as createHttpServer, type Server } from "node:http";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeMemberState } from "@dnd/api";
import { parseHostPort } from "@dnd/gossip";
import { encode, encodeDatagram, Keyring, PacketCipher, RPC_CONTENT_TYPE } from "@dnd/protocol";
import { expect } from "chai";
import { eventually, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../../_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import type { NodeOptions } from "../../options.ts";
import { probePeerPort } from "./probe_peer_port.ts";

const KEY = randomBytes(32).toString("base64");
const OTHER_KEY = randomBytes(32).toString("base64");

const MISMATCHES = [
  { title: "another key", theirs: KEY, ours: OTHER_KEY, message: /another cluster key/ },
  { title: "a key against none", theirs: undefined, ours: KEY, message: /without encryption/ },
  { title: "no key against one", theirs: KEY, ours: undefined, message: /has no cluster key/ },
];

describe("KeyCheck @slow", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const nodes: DndNode[] = [];
  const servers: Server[] = [];
  let directory: string;

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "dnd-test-"));
  });
  afterEach(async () => {
    await Promise.all(nodes.splice(0).map((node) => node.close()));
    servers.splice(0).forEach((server) => server.close());
    await rm(directory, { recursive: true, force: true });
  });

  /** Such a node drops all gossip, and states its revision when it refuses a handshake. */
  async function listenWithOtherRevision(port = 0): Promise<string> {
    const server = createHttpServer((_request, response) => {
      response.writeHead(421, { "Content-Type": RPC_CONTENT_TYPE, "Dnd-Revision": 99 });
      response.end(encode("RpcError", { code: "wrong-node" }));
    });
    servers.push(server);
    await once(server.listen(port, "127.0.0.1"), "listening");
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async function writeKeys(name: string, keys: string): Promise<string> {
    const keyFile = join(directory, `${name}.keys`);
    await writeFile(keyFile, keys);
    return keyFile;
  }

  async function start(name: string, keys?: string, options?: NodeOptions): Promise<DndNode> {
    const keyFile = keys === undefined ? undefined : await writeKeys(name, keys);
    const dataDir = join(directory, name);
    const node = await createNode({ name, keyFile, dataDir, profile: "local", ...options });
    nodes.push(node);
    return node;
  }

  async function startCluster(keys: string | undefined): Promise<[DndNode, DndNode, DndNode]> {
    const a = await start("a", keys);
    const seeds = [a.gossipAddress];
    const [b, c] = await Promise.all([start("b", keys, { seeds }), start("c", keys, { seeds })]);
    await Promise.all([a, b, c].map((node) => node.ready(GENEROUS_TIMEOUT)));
    return [a, b, c];
  }

  async function reload(node: DndNode, keys: string): Promise<void> {
    await writeKeys((await node.cluster()).name, keys);
    await node.reload();
  }

  /** Waits until a node has this readiness and exactly these issues about keys and outages. */
  function expectState(node: DndNode, ready: boolean, codes: string[]): Promise<string> {
    return eventually(async () => {
      const { issues = [], ...readiness } = await node.readiness();
      const relevant = issues.filter(({ code }) => /key-mismatch|peer-unreachable/.test(code));
      expect(relevant.map(({ code }) => code)).to.deep.equal(codes);
      expect(readiness).to.include({ ready });
      return relevant.map(({ message }) => message).join("\n");
    });
  }

  const expectAtFault = (node: DndNode, peerCount: number) =>
    expectState(node, false, [
      "key-mismatch",
      ...Array<string>(peerCount).fill("peer-key-mismatch"),
    ]);

  it("reports a seed with another revision, and does not blame its own key", async () => {
    const node = await start("a", undefined, { seeds: [await listenWithOtherRevision()] });

    await eventually(async () => {
      const { issues = [] } = await node.readiness();
      const codes = issues.map(({ code }) => code);
      expect(codes).to.have.members(["incompatible-build", "awaiting-cluster"]);
    });
  });

  it("is not ready once the members with another revision are the larger side", async () => {
    const [a, b, c] = await startCluster(undefined);

    for (const [position, node] of [c, b].entries()) {
      await node.close();
      await listenWithOtherRevision(parseHostPort(node.gossipAddress).port);

      await eventually(async () => {
        const { ready, issues = [] } = await a.readiness();
        const reports = issues.filter(({ code }) => code === "incompatible-build");
        expect(reports).to.have.length(position + 1);
        expect(ready).to.equal(node === c);
      });
    }
  });

  for (const { title, theirs, ours, message } of MISMATCHES) {
    it(`blames only a node that restarts or joins with ${title}`, async () => {
      const [a, b, c] = await startCluster(theirs);
      const joiner = await start("d", ours, { seeds: [a.gossipAddress] });
      await c.close();
      const { port } = parseHostPort(c.gossipAddress);
      const restarted = await start("c", ours, { port });

      expect(await expectAtFault(restarted, 2)).to.match(message);
      expect(await expectAtFault(joiner, 1)).to.match(message);
      expect(String(await joiner.ready({ timeoutMs: 100 }).catch(String))).to.match(message);
      await expectState(a, true, ["peer-key-mismatch"]);
      await expectState(b, true, ["peer-key-mismatch"]);
    });
  }

  it("reports a peer with another key as dead only once it has stopped", async () => {
    const [a, b, c] = await startCluster(KEY);
    await c.close();
    const { port } = parseHostPort(c.gossipAddress);
    // With the local profile, a peer can be declared dead before its key has been checked.
    const restarted = await start("c", OTHER_KEY, { port, profile: "lan" });
    const deaths = async () =>
      (await restarted.history()).events.filter(({ message }) => message.endsWith("is dead"));

    await eventually(async () => {
      const peers = (await restarted.cluster()).members.filter(({ self }) => !self);
      expect(peers.map(({ state }) => state)).to.deep.equal(["dead", "dead"]);
      expect(peers.map(describeMemberState)).to.deep.equal(["key mismatch", "key mismatch"]);
    });
    expect(await deaths()).to.deep.equal([]);
    expect(await restarted.metrics()).to.include('dnd_members{state="key mismatch"} 2');
    expect(JSON.stringify(await restarted.explain("a"))).not.to.include("is down");

    await b.close();
    await eventually(async () => expect(await deaths()).to.have.length(1));
    await expectState(a, true, ["peer-key-mismatch", "peer-unreachable"]);
  });

  it("blames the minority while a rotation skips a step, until it has caught up", async () => {
    const [a, b, c] = await startCluster(KEY);
    const rotated = `${OTHER_KEY}\n${KEY}`;

    await reload(a, rotated);
    await expectAtFault(a, 2);
    await expectState(c, true, ["peer-key-mismatch"]);

    await reload(b, rotated);
    await expectAtFault(c, 2);
    await expectState(a, true, ["peer-key-mismatch"]);

    await reload(c, rotated);
    await Promise.all([a, b, c].map((node) => expectState(node, true, [])));
  });

  it("blames the half of a cluster whose keys have changed", async () => {
    const [a, b, c] = await startCluster(KEY);
    const d = await start("d", KEY, { seeds: [a.gossipAddress] });
    await d.ready(GENEROUS_TIMEOUT);

    await Promise.all([reload(c, OTHER_KEY), reload(d, OTHER_KEY)]);
    await Promise.all([expectAtFault(c, 2), expectAtFault(d, 2)]);
    await expectState(b, true, ["peer-key-mismatch", "peer-key-mismatch"]);
  });

  it("stays ready without peers, whatever strangers send or run at their addresses", async () => {
    const [a, b, c] = await startCluster(KEY);
    await Promise.all([b.close(), c.close()]);
    await start("unrelated", undefined, { port: parseHostPort(b.gossipAddress).port });
    await using proxy = createServer((socket) => socket.destroy());
    proxy.listen(parseHostPort(c.gossipAddress).port, "127.0.0.1");
    await using socket = createSocket("udp4");
    const { host, port } = parseHostPort(a.gossipAddress);

    // Each check connects to the proxy several times.
    for (let connections = 0; connections < 6; connections++) {
      const connected = once(proxy, "connection");
      for (const keyring of [Keyring.parse(OTHER_KEY), undefined]) {
        const cipher = keyring && new PacketCipher(keyring.keys);
        const packet = { cluster: "dnd", sender: b.id, ping: { sequence: 1 } };
        socket.send(encodeDatagram(packet, { cipher }), port, host);
        const signal = AbortSignal.timeout(GENEROUS_TIMEOUT.timeoutMs);
        await probePeerPort(a.gossipAddress, { cluster: "dnd", keyring, signal });
      }

      const { ready, issues = [] } = await a.readiness();
      expect(ready).to.equal(true);
      expect(issues.filter(({ code }) => code.includes("key"))).to.deep.equal([]);
      await connected;
    }
  });
});
