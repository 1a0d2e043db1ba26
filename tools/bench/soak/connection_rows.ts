// Connections without credentials that do nothing useful.
import { becomesTrue } from "@dnd/harness";
import { expectDisconnected, openClients, type RawClient } from "./raw_sockets.ts";
import { statusOf } from "./requests.ts";
import { hold, type Row } from "./row.ts";

/** A node waits 10 s for the headers of a request, and checks for that periodically. */
const HEADERS_DEADLINE_MS = 20_000;

const IDLE_PEER_SOCKETS = 1000;

export const CONNECTION_ROWS: Record<string, Row> = {
  "stalled-sockets": {
    description: "2,000 sockets without a token that stall and never close their side",
    async run(context) {
      const clients: RawClient[] = [];
      for (const text of [
        "",
        "GET /kv/a HT",
        "GET /kv/a HTTP/1.1\r\nHost: localhost\r\n",
        "not HTTP\r\n\r\n",
      ]) {
        clients.push(...(await openClients(context, { count: 500, send: [text] })));
      }
      await hold(context, 1000);
      await expectDisconnected(context, clients, { timeoutMs: HEADERS_DEADLINE_MS });
    },
  },

  "deep-pipelines": {
    description: "200 sockets without a token that each pipeline 3,600 requests at the same moment",
    async run(context) {
      const clients = await openClients(context, { count: 200 });
      const requests = "GET / HTTP/1.1\r\n\r\n".repeat(3600);
      clients.forEach(({ socket }) => socket.write(requests));
      await expectDisconnected(context, clients, { timeoutMs: 60_000 });
    },
  },

  "peer-port": {
    description: "1,000 idle sockets on the peer port, without the key, while a member restarts",
    nodeCount: 3,
    encrypted: true,
    async run(context) {
      const { node, nodes, signal, restart, expect } = context;
      const member = nodes.at(-1) ?? node;

      // Replacing closed sockets means that a handshake timeout alone does not pass.
      let clients: RawClient[] = [];
      async function replenish(): Promise<void> {
        clients = clients.filter(({ status }) => status === "pending");
        const count = IDLE_PEER_SOCKETS - clients.length;
        clients.push(...(await openClients(context, { count, port: node.peerPort, reads: true })));
      }

      async function reachesAllReplicas(): Promise<boolean> {
        await replenish();
        const put = { method: "PUT", body: "1" };
        const status = await statusOf(member, "/kv/a?w=3&timeout=1s", put);
        return status !== "failed" && status < 300;
      }

      await member.kill();
      await replenish();
      await restart(member);
      const isConnected = await becomesTrue(reachesAllReplicas, { timeoutMs: 8000, signal });
      expect(isConnected, `the restarted member ${isConnected ? "connects" : "is locked out"}`);
    },
  },
};
