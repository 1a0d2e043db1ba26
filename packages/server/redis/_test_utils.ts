// A minimal Redis client on a raw socket, which can send anything and can refuse to read.
import type { Socket } from "node:net";
import { openSocket } from "../http/_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import type { NodeOptions } from "../options.ts";

export const MIB = 1024 * 1024;

export function encode(...request: string[]): string {
  return `*${request.length}\r\n${request.map((text) => `$${text.length}\r\n${text}\r\n`).join("")}`;
}

export class RawClient {
  readonly socket: Socket;
  readonly #chunks: AsyncIterator<string, undefined>;
  #unread = "";

  constructor(socket: Socket) {
    // A reset shows as the end of the replies.
    this.socket = socket.setEncoding("latin1").on("error", () => undefined);
    this.#chunks = socket[Symbol.asyncIterator]() as AsyncIterator<string, undefined>;
  }

  call(...request: string[]): Promise<string | undefined> {
    this.socket.write(encode(...request));
    return this.read();
  }

  /** Resolves once the operating system has taken all of the data. */
  write(data: string): Promise<unknown> {
    return new Promise((resolve) => this.socket.write(data, resolve));
  }

  /** Returns the content of a bulk string, any other line as it is, or undefined at the end. */
  async read(): Promise<string | undefined> {
    while (!this.#unread.includes("\r\n")) {
      if (!(await this.#receive())) {
        return undefined;
      }
    }

    const line = this.#take(this.#unread.indexOf("\r\n"));
    if (!/^\$\d/.test(line)) {
      return line;
    }

    const length = Number(line.slice(1));
    while (this.#unread.length < length + 2) {
      if (!(await this.#receive())) {
        return undefined;
      }
    }
    return this.#take(length);
  }

  /** Reads until the connection ends. */
  async readAll(): Promise<string[]> {
    const replies: string[] = [];
    for (let reply = await this.read(); reply !== undefined; reply = await this.read()) {
      replies.push(reply);
    }
    return replies;
  }

  #take(length: number): string {
    const text = this.#unread.slice(0, length);
    this.#unread = this.#unread.slice(length + 2);
    return text;
  }

  async #receive(): Promise<boolean> {
    const { value } = await this.#chunks.next().catch(() => ({ value: undefined }));
    this.#unread += value ?? "";
    return value !== undefined;
  }
}

export interface RedisFixture {
  node: DndNode;
  address: string;
  /** Opens a connection, or adopts the given one, and closes it after the test. */
  connect: (socket?: Socket) => RawClient;
  /** Returns the value of a series, such as `dnd_redis_connections`. */
  metric: (series: string) => Promise<number>;
}

/** Returns a function that starts a node with a Redis port, which is closed after the test. */
export function useRedisNodes(): (options?: NodeOptions) => Promise<RedisFixture> {
  const nodes: DndNode[] = [];
  const sockets: Socket[] = [];
  afterEach(async () => {
    sockets.splice(0).forEach((socket) => socket.destroy());
    await Promise.all(nodes.splice(0).map((node) => node.close()));
  });

  return async (options) => {
    const node = await createNode({
      ephemeral: options?.dataDir === undefined,
      redisPort: 0,
      ...options,
    });
    nodes.push(node);
    const address = node.redisAddress ?? "off";

    return {
      node,
      address,
      connect(socket = openSocket(address)) {
        sockets.push(socket);
        return new RawClient(socket);
      },
      async metric(series) {
        const lines = (await node.metrics()).split("\n");
        return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
      },
    };
  };
}
