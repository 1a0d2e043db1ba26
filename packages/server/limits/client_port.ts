// What all ports for clients have in common, whichever protocol they serve.
import { once } from "node:events";
import { type AddressInfo, Server, type Socket } from "node:net";
import process from "node:process";
import type { Duplex } from "node:stream";
import { DEADLINE_GRACE_MS, DEFAULT_TIMEOUT_MS, DndError } from "@dnd/api";
import { setTimeout } from "@dnd/async";
import { formatHostPort } from "@dnd/gossip";
import { bindError } from "../addresses.ts";
import { type Listener, listenOnThread, type ListenOptions } from "./accept_thread.ts";

const MAX_CONNECTIONS = 16_384;

export const TOO_MANY_CONNECTIONS = new DndError(
  "too-many-requests",
  `The port has reached its limit of ${MAX_CONNECTIONS} connections`,
);

/** A connection is closed if the node has waited this long for the client to send or read. */
export const STALL_TIMEOUT_MS = 30_000;

/** How long a closing port waits for a client to send its request or to read its response. */
export const CLIENT_DRAIN_TIMEOUT_MS = 3_000;

/**
 * How long a closing port waits for the requests that the node is working on. It exceeds the
 * default timeout and its grace, so that such a request first reports its precise outcome.
 */
export const DRAIN_TIMEOUT_MS = DEFAULT_TIMEOUT_MS + 2 * DEADLINE_GRACE_MS;

/**
 * How long a rejected socket stays open for the client to read the error. Closing a socket that has
 * unread input resets the connection, which could discard the error.
 */
const LINGER_MS = 1_000;

/** How many connections the kernel queues. Node's default of 511 overflows in ordinary bursts. */
const ACCEPT_BACKLOG = 4_096;

/** Elsewhere, an iteration accepts many connections, and a socket cannot change its thread. */
const NEEDS_ACCEPT_THREAD =
  process.platform !== "win32" && !("bun" in process.versions || "deno" in process.versions);

export interface ClientPort extends Pick<Listener, "close"> {
  /** The bound `host:port`. */
  readonly address: string;
}

/**
 * Binds a port, whose connections the server gets.
 *
 * @throws {DndError} with the system's error code, such as `EADDRINUSE`
 */
export async function listen(
  server: Server,
  { port, host }: { port: number; host: string },
): Promise<ClientPort> {
  server.maxConnections = MAX_CONNECTIONS;
  const options = { port, host, backlog: ACCEPT_BACKLOG, drainMs: CLIENT_DRAIN_TIMEOUT_MS / 3 };
  try {
    const { address, close } = await (NEEDS_ACCEPT_THREAD ? listenOnThread : listenHere)(
      server,
      options,
    );
    return { address: formatHostPort(address.address, address.port), close };
  } catch (error) {
    throw bindError(error as Error, port, host);
  }
}

async function listenHere(server: Server, options: ListenOptions): Promise<Listener> {
  await once(server.listen({ ...options, exclusive: true }), "listening");

  // Bypass `http.Server.close()`, which would drop idle keep-alive connections without a word.
  // On Bun, only that method releases the port.
  const base = "bun" in process.versions ? server : Server.prototype;
  const close = () => new Promise<void>((resolve) => base.close.call(server, () => resolve()));
  return { address: server.address() as AddressInfo, close };
}

/** Sends a serialized response and closes the connection, even if the client does not. */
export function rejectConnection(socket: Duplex, response: string): void {
  socket.end(response);
  setTimeout(() => socket.destroy(), LINGER_MS).unref();
}

const unsentBytesBySocket = new WeakMap<Socket, number>();

/**
 * Whether a socket that has timed out has sent part of a large write since its previous timeout.
 * Node.js checks that itself, but under TLS it overlooks the queue of the underlying connection,
 * for which it has no public API.
 */
export function isStillSending(socket: Socket): boolean {
  const { _handle: handle } = socket as { _handle?: { _parent?: { writeQueueSize?: number } } };
  const unsentBytes = handle?._parent?.writeQueueSize ?? 0;
  const hasChanged = unsentBytes !== unsentBytesBySocket.get(socket);
  unsentBytesBySocket.set(socket, unsentBytes);
  return unsentBytes > 0 && hasChanged;
}
