// A client that neither retries nor interprets replies, so that a test sees what the server sent.
// Strings are Latin-1, with one character for each byte.
import { once } from "node:events";
import { connect, type NetConnectOpts, type Socket } from "node:net";
import type { NodeProcess } from "@dnd/harness";

export type Command = readonly string[];

export interface Reply {
  /** The first byte, such as `+` for a simple string or `%` for a map. */
  type: string;
  /** The text, the elements of an aggregate, or null for a length of -1. */
  value: string | Reply[] | null;
}

const CRLF = "\r\n";

export class RawConnection implements Disposable {
  readonly #socket: Socket;
  readonly #waiting: { resolve: (reply: Reply) => void; reject: (error: Error) => void }[] = [];
  #input = "";

  /** Connects to a node's Redis port, or to any address. */
  static async open(target: NodeProcess | NetConnectOpts): Promise<RawConnection> {
    const socket = connect(
      "redisPort" in target ? { host: target.host.address, port: target.redisPort } : target,
    );
    await once(socket, "connect");
    return new RawConnection(socket);
  }

  constructor(socket: Socket) {
    this.#socket = socket.setNoDelay().setEncoding("latin1");
    socket.on("data", (chunk: string) => this.#receive(chunk));
    socket.on("error", (error) => this.#rejectAll(error));
    socket.on("close", () => this.#rejectAll(new Error("The connection closed before the reply")));
  }

  /** Resolves to the reply, even if it is an error. Rejects if the connection closes first. */
  async send(...command: Command): Promise<Reply> {
    const [reply] = await this.pipeline([command]);
    return reply as Reply;
  }

  /** Sends the commands in one write. */
  pipeline(commands: readonly Command[]): Promise<Reply[]> {
    return this.write(commands.map(encode).join(""), commands.length);
  }

  /** Sends any bytes, and waits for this many replies. */
  async write(bytes: string, replyCount: number): Promise<Reply[]> {
    if (this.#socket.destroyed) {
      throw new Error("The connection is closed");
    }

    this.#socket.write(bytes, "latin1");
    return Promise.all(
      Array.from(
        { length: replyCount },
        () => new Promise<Reply>((resolve, reject) => this.#waiting.push({ resolve, reject })),
      ),
    );
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }

  #receive(chunk: string): void {
    this.#input += chunk;

    for (let parsed = parse(this.#input, 0); parsed; parsed = parse(this.#input, 0)) {
      const waiter = this.#waiting.shift();
      if (waiter === undefined) {
        throw new Error(`Received a reply to no command: ${JSON.stringify(parsed.reply)}`);
      }
      this.#input = this.#input.slice(parsed.end);
      waiter.resolve(parsed.reply);
    }
  }

  #rejectAll(error: Error): void {
    for (const { reject } of this.#waiting.splice(0)) {
      reject(error);
    }
  }
}

/** @throws {Error} unless the reply is a string or an integer */
export function textOf(reply: Reply | undefined): string {
  if (typeof reply?.value !== "string" || reply.type === "-") {
    throw new Error(`Expected a string or an integer, but received ${JSON.stringify(reply)}`);
  }
  return reply.value;
}

/** @throws {Error} unless the reply is an aggregate */
export function elementsOf(reply: Reply | undefined): Reply[] {
  if (!Array.isArray(reply?.value)) {
    throw new Error(`Expected an aggregate, but received ${JSON.stringify(reply)}`);
  }
  return reply.value;
}

/** Completes a scan, and sends each of its commands through `send`. Keys may be repeated. */
export async function scanAll(
  send: (command: Command) => Promise<Reply>,
  options: Command,
): Promise<string[]> {
  const keys: string[] = [];
  let cursor = "0";

  do {
    const [next, page] = elementsOf(await send(["SCAN", cursor, ...options]));
    keys.push(...elementsOf(page).map(textOf));
    cursor = textOf(next);
  } while (cursor !== "0");

  return keys;
}

export function encode(command: Command): string {
  const bulkStrings = command.map((argument) => `$${argument.length}${CRLF}${argument}${CRLF}`);
  return `*${command.length}${CRLF}${bulkStrings.join("")}`;
}

/** Returns undefined if the reply is incomplete. */
function parse(input: string, start: number): { reply: Reply; end: number } | undefined {
  const lineEnd = input.indexOf(CRLF, start);
  if (lineEnd === -1) {
    return undefined;
  }
  const type = input.charAt(start);
  const line = input.slice(start + 1, lineEnd);
  let end = lineEnd + CRLF.length;

  if (!"$=*~%".includes(type)) {
    return { reply: { type, value: line }, end };
  }
  if (line === "-1") {
    return { reply: { type, value: null }, end };
  }

  const length = Number(line);
  if (type === "$" || type === "=") {
    const value = input.slice(end, end + length);
    end += length + CRLF.length;
    return end <= input.length ? { reply: { type, value }, end } : undefined;
  }

  const elements: Reply[] = [];
  while (elements.length < (type === "%" ? 2 * length : length)) {
    const element = parse(input, end);
    if (element === undefined) {
      return undefined;
    }
    elements.push(element.reply);
    end = element.end;
  }
  return { reply: { type, value: elements }, end };
}
