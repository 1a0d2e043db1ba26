import { randomBytes } from "node:crypto";
import type { Socket } from "node:dgram";
import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { DATAGRAM_HEADER_BYTES, encodeDatagram, PROTOCOL_REVISION } from "@dnd/protocol";
import {
  recordChanges,
  recordingLogger,
  stateOf,
  TestCluster,
  waitForCluster,
  waitUntil,
} from "../../_test_utils.ts";
import { parseHostPort } from "../../net/host_port.ts";
import type { GossipNode } from "../gossip_node.ts";

const UNRESOLVABLE_ADDRESS = "no.such.name.invalid:5000";

/** Offsets in the datagram header. */
const VERSION_OFFSET = 1;
const ENCRYPTION_OFFSET = 2;

function sendTo(node: GossipNode, { socket, bytes }: { socket: Socket; bytes: Uint8Array }): void {
  const { host, port } = parseHostPort(node.address);
  socket.send(bytes, port, host);
}

function hasProbedAllMembers(node: GossipNode): boolean {
  return node.members().every(({ self, rttMs }) => self || rttMs !== undefined);
}

describe("Engine", () => {
  const cluster = new TestCluster();
  afterEach(() => cluster.close());

  describe("addresses", () => {
    const seedStates = (node: GossipNode) => node.seeds().map(({ state }) => state);

    it("reports whether a seed is the node itself, silent or unresolved", async () => {
      const silentSocket = cluster.createSocket();
      await once(silentSocket, "listening");
      const silentAddress = `127.0.0.1:${silentSocket.address().port}`;
      const node = await cluster.start();

      await node.join([node.address, silentAddress, UNRESOLVABLE_ADDRESS]);

      await waitUntil(() => seedStates(node).join() === "self,silent,unresolved");
    });

    it("joins a seed that starts late", async () => {
      const placeholder = await cluster.start();
      await placeholder.stop();
      const node = await cluster.start({ seeds: [placeholder.address] });

      const seed = await cluster.start({ port: parseHostPort(placeholder.address).port });

      await waitForCluster([node, seed]);
      await waitUntil(() => seedStates(node).join() === "answered");
    });

    it("reaches a node through the UDP proxy that it advertises", async () => {
      const proxy = cluster.createSocket();
      await once(proxy, "listening");
      const { port } = proxy.address();

      // Like a NAT, the proxy uses one upstream socket per client.
      const upstreams = new Map<number, Socket>();
      proxy.on("message", (bytes, client) => {
        let upstream = upstreams.get(client.port);
        if (upstream === undefined) {
          upstream = cluster.createSocket();
          upstream.on("message", (reply) => proxy.send(reply, client.port, client.address));
          upstreams.set(client.port, upstream);
        }
        upstream.send(bytes, port, "127.0.0.2");
      });

      const advertise = `127.0.0.1:${port}`;
      const proxied = await cluster.start({
        name: "proxied",
        address: "127.0.0.2",
        port,
        advertise,
      });
      const a = await cluster.start({ name: "a", seeds: [advertise] });

      await waitUntil(() => stateOf(a, "proxied") === "alive" && stateOf(proxied, "a") === "alive");
      await waitUntil(() => hasProbedAllMembers(a));
    });

    it("does not suspect a member whose advertised name does not resolve", async () => {
      const a = await cluster.start({ name: "a" });
      const changes = recordChanges(a);

      const b = await cluster.start({
        name: "b",
        advertise: UNRESOLVABLE_ADDRESS,
        seeds: [a.address],
      });
      await waitUntil(() => stateOf(a, "b") === "alive" && stateOf(b, "a") === "alive");
      await waitUntil(() => hasProbedAllMembers(a));
      await b.setMetadata({ revision: 2 });
      await waitUntil(() => a.members().some(({ metadata }) => metadata["revision"] === 2));

      expect(changes).not.to.include.oneOf(["b suspect", "b dead"]);
    });

    it("forms a cluster over IPv6", async () => {
      const a = await cluster.start({ address: "::1" });
      const b = await cluster.start({ address: "::1", seeds: [a.address] });

      await waitForCluster([a, b]);
      expect(a.address).to.match(/^\[::1\]:\d+$/);
    });
  });

  describe("encryption", () => {
    const oldKey = randomBytes(32);
    const newKey = randomBytes(32);

    it("rotates keys while the cluster is running", async () => {
      const a = await cluster.start({ keys: [oldKey] });
      const b = await cluster.start({ name: "b", keys: [oldKey], seeds: [a.address] });
      await waitForCluster([a, b]);

      for (const keys of [[oldKey, newKey], [newKey, oldKey], [newKey]]) {
        await a.setKeys(keys);
        await b.setKeys(keys);
      }
      const c = await cluster.start({ keys: [newKey], seeds: [a.address] });

      await waitForCluster([a, b, c]);
      expect(stateOf(a, "b")).to.equal("alive");
    });

    const outsiders = [
      { what: "no key", options: {}, code: "not-encrypted" },
      { what: "a retired key", options: { keys: [oldKey] }, code: "wrong-key" },
      {
        what: "another cluster name",
        options: { keys: [newKey], cluster: "other" },
        code: "wrong-cluster",
      },
    ];
    for (const { what, options, code } of outsiders) {
      it(`refuses a node with ${what}`, async () => {
        const { logger, lines } = recordingLogger();
        const node = await cluster.start({ keys: [oldKey], logger });
        await node.setKeys([newKey]);

        const outsider = await cluster.start({ ...options, seeds: [node.address] });
        await waitUntil(() => lines.some(({ fields }) => fields.code === code));

        expect(node.members()).to.have.length(1);
        expect(outsider.members()).to.have.length(1);
      });
    }
  });

  describe("invalid datagrams", () => {
    const ping = { cluster: "dnd", ping: { sequence: 1 } };

    /** Returns a socket, and the array that collects the datagrams that it receives. */
    function createClient(): { socket: Socket; replies: Buffer[] } {
      const socket = cluster.createSocket();
      const replies: Buffer[] = [];
      socket.on("message", (bytes) => replies.push(bytes));
      return { socket, replies };
    }

    /** Sends a ping in each of these protocol versions, and waits until all have been handled. */
    async function pingInVersions(versions: number[]) {
      const { logger, lines } = recordingLogger();
      const node = await cluster.start({ logger });
      const { socket, replies } = createClient();

      for (const version of versions) {
        const bytes = encodeDatagram(ping);
        bytes[VERSION_OFFSET] = version;
        sendTo(node, { socket, bytes });
      }

      // Datagrams are handled in order, so the warning about this one comes last.
      sendTo(node, { socket, bytes: encodeDatagram({ ...ping, cluster: "other" }) });
      await waitUntil(() => lines.some(({ fields }) => fields.code === "wrong-cluster"));

      const warnings = lines.filter(({ fields }) => fields.code === "unsupported-version");
      return { warnings, replies };
    }

    it("refuses an unsupported protocol version, and logs both versions", async () => {
      const { warnings, replies } = await pingInVersions([PROTOCOL_REVISION + 1]);

      expect(replies).to.deep.equal([]);
      expect(warnings[0]?.message)
        .to.include(`revision ${PROTOCOL_REVISION + 1}`)
        .and.include(`revision ${PROTOCOL_REVISION}`);
    });

    it("logs one warning for a burst of packets in unsupported versions", async () => {
      const versions = Array.from({ length: 20 }, (_, index) => PROTOCOL_REVISION + 1 + index);

      const { warnings } = await pingInVersions(versions);

      expect(warnings).to.have.length(1);
    });

    it("does not reply to random bytes, and keeps running", async () => {
      const encrypted = await cluster.start({ keys: [randomBytes(32)] });
      const plaintext = await cluster.start();
      const { socket, replies } = createClient();
      const header = encodeDatagram(ping).subarray(0, DATAGRAM_HEADER_BYTES);

      for (let index = 0; index < 10_000; index++) {
        // A plausible header lets the bytes reach the cipher or the protobuf decoder.
        const bytes = Buffer.concat([header, randomBytes(index % 200)]);
        bytes[ENCRYPTION_OFFSET] = index % 3;
        sendTo(index % 2 === 0 ? encrypted : plaintext, { socket, bytes });

        if (index % 100 === 0) {
          await setImmediate();
        }
      }

      const newcomer = await cluster.start({ seeds: [plaintext.address] });
      await waitForCluster([plaintext, newcomer]);
      expect(replies).to.deep.equal([]);
    });
  });
});
