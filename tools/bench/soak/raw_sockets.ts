// Clients that misbehave in ways that an HTTP library would not allow.
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { becomesTrue, connectedClientPorts } from "@dnd/harness";
import { type Status, WRITE_TOKEN } from "./requests.ts";
import type { RowContext } from "./row.ts";

/** Connecting in waves keeps the listen backlog from overflowing. */
const WAVE_SIZE = 100;

export interface RawClient {
  socket: Socket;
  localPort: number;
  /** The status of the first response. It stays "pending" for a client that does not read. */
  status: Status | "pending";
}

interface OpenOptions {
  count: number;
  /** What each client sends once it has connected. */
  send?: readonly (string | Buffer)[];
  /** Default: false, so responses back up into the node. */
  reads?: boolean;
  /** Default: the HTTP port. */
  port?: number;
}

/** Returns the request line and the headers of a request. */
export function requestHead(
  methodAndTarget: string,
  { token = WRITE_TOKEN, headers = [] }: { token?: string; headers?: string[] } = {},
): string {
  const lines = [
    `${methodAndTarget} HTTP/1.1`,
    "Host: localhost",
    `Authorization: Bearer ${token}`,
  ];
  return [...lines, ...headers, "", ""].join("\r\n");
}

/** Opens connections to the first node. They never close their side before the row ends. */
export async function openClients(
  { node, signal }: RowContext,
  { count, send = [], reads = false, port = node.httpPort }: OpenOptions,
): Promise<RawClient[]> {
  async function open(): Promise<RawClient> {
    const socket = connect({ host: "127.0.0.1", port, allowHalfOpen: true });
    const client: RawClient = { socket, localPort: 0, status: "pending" };
    signal.addEventListener("abort", () => socket.destroy());

    function fail(): void {
      client.status = client.status === "pending" ? "failed" : client.status;
    }
    socket.on("error", fail).on("end", fail);

    if (reads) {
      socket.once("data", (data) => (client.status = Number(data.toString("latin1", 9, 12))));
    } else {
      socket.pause();
    }

    await once(socket, "connect").catch(fail);
    client.localPort = socket.localPort ?? 0;
    send.forEach((data) => socket.write(data));
    return client;
  }

  const clients: RawClient[] = [];
  while (clients.length < count) {
    signal.throwIfAborted();
    const length = Math.min(WAVE_SIZE, count - clients.length);
    clients.push(...(await Promise.all(Array.from({ length }, open))));
  }
  return clients;
}

/** Waits until every client has a response or has been disconnected, or until the timeout. */
export async function awaitStatuses(
  { signal }: RowContext,
  clients: readonly RawClient[],
  { timeoutMs = 10_000 } = {},
): Promise<RawClient["status"][]> {
  const allResponded = () => clients.every(({ status }) => status !== "pending");
  await becomesTrue(allResponded, { timeoutMs, signal });
  return clients.map(({ status }) => status);
}

/** Expects the node to release the clients' connections within the timeout. */
export async function expectDisconnected(
  { node, signal, expect }: RowContext,
  clients: readonly RawClient[],
  { timeoutMs }: { timeoutMs: number },
): Promise<void> {
  function countOpen(): number {
    const ports = connectedClientPorts(node.httpPort);
    return clients.filter(({ localPort }) => ports.has(localPort)).length;
  }

  const startedAt = performance.now();
  const allClosed = await becomesTrue(() => countOpen() === 0, { timeoutMs, signal });
  const seconds = ((performance.now() - startedAt) / 1000).toFixed(0);
  expect(allClosed, `${countOpen()} of ${clients.length} sockets still open after ${seconds} s`);
}
