import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import {
  eventually,
  type NodeProcess,
  startCluster,
  waitUntil,
  waitUntilReady,
} from "@dnd/harness";
import { expect } from "chai";
import { Redis } from "ioredis";
import { useNodeProcesses } from "../support/fixtures.ts";

const CLIENT_COUNT = 6;
const WRITES_PER_PHASE = 10;

describe("Redis clients behind a TCP load balancer", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c"].map((name) => define(name, { redis: true }));

  before(() => startCluster(nodes));

  it("lose no acknowledged write while each node in turn is killed", async () => {
    using balancer = await startLoadBalancer(nodes);
    const writers = Array.from({ length: CLIENT_COUNT }, (_, id) => new Writer(id, balancer.port));

    async function waitForProgress(): Promise<void> {
      const targets = writers.map((writer) => writer.keys.length + WRITES_PER_PHASE);
      await waitUntil("every client has made progress", () =>
        writers.every((writer, index) => writer.keys.length >= (targets[index] ?? 0)),
      );
    }

    try {
      for (const node of nodes) {
        await waitForProgress();
        await node.kill();
        await waitForProgress();

        // The last node stays down, so that the final reads cannot depend on it.
        if (node !== nodes.at(-1)) {
          await node.start();
          await waitUntilReady(nodes);
        }
      }
    } finally {
      await Promise.all(writers.map((writer) => writer.stop()));
    }

    const keys = writers.flatMap((writer) => writer.keys);
    const counts = writers.flatMap((writer) => writer.counts);
    const uncertain = writers.reduce((sum, writer) => sum + writer.uncertainCommands, 0);
    const [counter, ...values] = await eventually(async () => {
      const reader = new Redis(balancer.port);
      return reader.mget("counter", ...keys).finally(() => reader.disconnect());
    });

    expect(values).to.deep.equal(keys);
    expect(new Set(counts).size, "the distinct replies to INCR").to.equal(counts.length);
    expect(Number(counter)).to.be.within(Math.max(...counts), counts.length + uncertain);
    for (const writer of writers) {
      expect(writer.lostConnections, "the connections that a client lost").to.be.above(0);
    }
  });
});

/** Increments a shared counter and sets new keys, and records what has been acknowledged. */
class Writer {
  readonly counts: number[] = [];
  /** Each of these keys has its own name as its value. */
  readonly keys: string[] = [];
  lostConnections = 0;

  readonly #client: Redis;
  readonly #running: Promise<void>;
  #errorReplies = 0;
  #isStopping = false;

  constructor(id: number, port: number) {
    this.#client = new Redis(port);
    this.#client.on("reconnecting", () => this.lostConnections++);
    // A connection error is followed by "reconnecting", which counts it.
    this.#client.on("error", () => {});
    this.#running = this.#run(id);
  }

  /** The commands that may have been applied without a reply: ioredis resends on reconnecting. */
  get uncertainCommands(): number {
    return this.#errorReplies + this.lostConnections;
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
    this.#client.disconnect();
  }

  async #run(id: number): Promise<void> {
    for (let serial = 0; !this.#isStopping; serial++) {
      const key = `client${id}:${serial}`;
      try {
        this.counts.push(await this.#client.incr("counter"));
        await this.#client.set(key, key);
        this.keys.push(key);
      } catch {
        this.#errorReplies++;
      }
    }
  }
}

/** Forwards each connection to the next node. It has no health checks, so clients must retry. */
async function startLoadBalancer(nodes: readonly NodeProcess[]) {
  const sockets = new Set<Socket>();
  let turn = 0;

  const server = createServer({ noDelay: true }, (client) => {
    const node = nodes[turn++ % nodes.length] as NodeProcess;
    const backend = connect({ host: node.host.address, port: node.redisPort, noDelay: true });

    sockets.add(client);
    pipeline(client, backend, client, () => {
      client.destroy();
      backend.destroy();
      sockets.delete(client);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  return {
    port: (server.address() as AddressInfo).port,
    [Symbol.dispose]() {
      server.close();
      sockets.forEach((socket) => socket.destroy());
    },
  };
}
