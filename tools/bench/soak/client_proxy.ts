// TCP proxies between one client and the nodes. They can slow its link, and see which node it uses.
//
// The node of a request does not tell that, because a hedge goes elsewhere while the client stays.
// So the calls have numbered keys, and the client's node is the one that first receives a number
// higher than all before it.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import { pipeline } from "node:stream/promises";
import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";

const HOST = "127.0.0.1";
const NUMBERED_KEY = /numbered-(\d+)-/g;

/** Connections take turns at a slow link with this much, as their packets would. */
const SLICE_BYTES = 8192;

/** One direction of a link, which all connections share. */
class Throttle {
  readonly #bytesPerMs: number;
  #idleAt = 0;

  constructor(bitsPerSecond: number) {
    this.#bytesPerMs = bitsPerSecond / 8000;
  }

  async *pass(chunk: Buffer): AsyncGenerator<Buffer> {
    for (let start = 0; start < chunk.length; start += SLICE_BYTES) {
      const slice = chunk.subarray(start, start + SLICE_BYTES);
      const now = performance.now();
      this.#idleAt = Math.max(this.#idleAt, now) + slice.length / this.#bytesPerMs;
      await setTimeout(this.#idleAt - now);
      yield slice;
    }
  }
}

export class ClientProxy {
  /** One for each node, in their order. */
  readonly urls: string[] = [];
  /** How often the client has changed the node to which it sends new calls. */
  nodeChanges = 0;

  readonly #servers: Server[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #link: { up: Throttle; down: Throttle } | undefined;
  #keyCount = 0;
  #latest: { keyNumber: number; node: NodeProcess } | undefined;

  private constructor(bitsPerSecond: number | undefined) {
    if (bitsPerSecond !== undefined) {
      this.#link = { up: new Throttle(bitsPerSecond), down: new Throttle(bitsPerSecond) };
    }
  }

  /** `bitsPerSecond` limits each direction, for all nodes together. */
  static async start(nodes: readonly NodeProcess[], bitsPerSecond?: number): Promise<ClientProxy> {
    const proxy = new ClientProxy(bitsPerSecond);
    for (const node of nodes) {
      const server = createServer({ noDelay: true }, (socket) => proxy.#relay(socket, node));
      await once(server.listen(0, HOST), "listening");
      proxy.#servers.push(server);
      proxy.urls.push(`http://${HOST}:${(server.address() as AddressInfo).port}`);
    }
    return proxy;
  }

  /** Returns a new key, whose first call shows the client's node. */
  nextKey(): string {
    return `numbered-${++this.#keyCount}-${(this.#servers[0]?.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#servers.forEach((server) => server.close());
    this.#sockets.forEach((socket) => socket.destroy());
  }

  #relay(client: Socket, node: NodeProcess): void {
    const upstream = connect({ host: node.host.address, port: node.httpPort, noDelay: true });
    for (const socket of [client, upstream]) {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    }

    // An error closes both sockets, which the client sees as it would without a proxy.
    void Promise.allSettled([
      forward(client, upstream, this.#link?.up, (chunk) => this.#observe(chunk, node)),
      forward(upstream, client, this.#link?.down),
    ]);
  }

  #observe(chunk: Buffer, node: NodeProcess): void {
    for (const [, digits] of chunk.toString("latin1").matchAll(NUMBERED_KEY)) {
      const keyNumber = Number(digits);
      const latest = this.#latest ?? { keyNumber: 0, node };
      if (keyNumber > latest.keyNumber) {
        this.nodeChanges += node === latest.node ? 0 : 1;
        this.#latest = { keyNumber, node };
      }
    }
  }
}

function forward(
  from: Socket,
  to: Socket,
  throttle: Throttle | undefined,
  observe?: (chunk: Buffer) => void,
): Promise<void> {
  async function* relay(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    for await (const chunk of chunks) {
      observe?.(chunk);
      yield* throttle?.pass(chunk) ?? [chunk];
    }
  }
  return pipeline(from, relay, to);
}
