import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { setTimeout } from "node:timers/promises";

const PACKET_BYTES = 4_096;

/** A TCP proxy whose connections share one bandwidth in each direction, packet by packet. */
export class TestLink {
  bytesPerSecond = Infinity;
  readonly #sockets = new Set<Socket>();
  readonly #dead = new Set<Socket>();
  readonly #server = createServer({ noDelay: true });

  /** @param target a `host:port` */
  static async start(target: string): Promise<TestLink> {
    const { hostname: host, port } = new URL(`http://${target}`);
    const link = new TestLink();
    const [up, down] = [{ freeAt: 0 }, { freeAt: 0 }];
    link.#server.on("connection", (client) => {
      const server = connect({ host, port: Number(port), noDelay: true });
      void link.#forward(client, server, up);
      void link.#forward(server, client, down);
    });
    await once(link.#server.listen(0, "127.0.0.1"), "listening");
    return link;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  /** Discards all further data of the open connections, as a restarted firewall does. */
  dropConnections(): void {
    this.#sockets.forEach((socket) => this.#dead.add(socket));
  }

  close(): void {
    this.#server.close();
    this.#sockets.forEach((socket) => socket.destroy());
  }

  async #forward(from: Socket, to: Socket, direction: { freeAt: number }): Promise<void> {
    this.#sockets.add(from);
    try {
      for await (const chunk of from as AsyncIterable<Buffer>) {
        for (let start = 0; start < chunk.length && !this.#dead.has(from); start += PACKET_BYTES) {
          const packet = chunk.subarray(start, start + PACKET_BYTES);
          const durationMs = (1000 * packet.length) / this.bytesPerSecond;
          direction.freeAt = Math.max(direction.freeAt, performance.now()) + durationMs;
          await setTimeout(Math.max(0, direction.freeAt - performance.now()));
          to.write(packet);
        }
      }
      to.end();
    } catch {
      // The other side sees the failure as its connection closing.
      to.destroy();
    }
  }
}
