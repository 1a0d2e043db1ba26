// Node.js accepts one connection in each iteration of its event loop. The iterations of a busy node
// are long, so new connections would wait in the kernel for seconds. There, the node can neither
// refuse a request nor answer a health check, and clients that time out connect again.
//
// One thread therefore owns the listening sockets of a process. It does nothing but accept
// connections and transfer them to the main thread, which takes all of them in one iteration.
import { once } from "node:events";
import type { AddressInfo, Server, ServerOpts, Socket } from "node:net";
import { MessageChannel, type MessagePort, Worker } from "node:worker_threads";

export interface ListenOptions {
  port: number;
  host: string;
  backlog: number;
  /** How long a closing port goes on accepting, if connections keep arriving. */
  drainMs: number;
}

export interface Listener {
  readonly address: AddressInfo;
  /** Stops accepting connections, and resolves once the accepted ones have closed. */
  readonly close: () => Promise<void>;
}

interface ListenRequest extends ListenOptions {
  socketOptions: ServerOpts;
  maxConnections: number;
  /** Shared by both threads, so that the limit holds while the main thread is blocked. */
  connectionCount: Int32Array;
  /** Carries the events of the port. A message in the other direction closes the port. */
  channel: MessagePort;
}

type PortEvent =
  | { type: "listening"; address: AddressInfo }
  | { type: "connection"; socket: Socket }
  /** A cloned error loses its own properties, such as `code`. */
  | { type: "error"; error: Error; properties: object }
  | { type: "drop" | "close" };

let thread: Promise<Worker> | undefined;

/**
 * Listens in place of a server, which gets the usual events, and whose `maxConnections` applies.
 *
 * @throws {Error} the system's error, if the port cannot be bound
 */
export async function listenOnThread(server: Server, options: ListenOptions): Promise<Listener> {
  const worker = await (thread ??= startThread().catch((error: unknown) => {
    thread = undefined;
    throw error;
  }));
  const { port1: events, port2: channel } = new MessageChannel();
  const connectionCount = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const bound = Promise.withResolvers<AddressInfo>();
  const closed = Promise.withResolvers<void>();
  let state: "binding" | "listening" | "closed" = "binding";
  const endIfDrained = () => {
    if (state === "closed" && Atomics.load(connectionCount, 0) === 0) {
      closed.resolve();
    }
  };

  events.on("message", (event: PortEvent) => {
    switch (event.type) {
      case "listening":
        state = "listening";
        server.emit("listening");
        return bound.resolve(event.address);
      case "connection":
        event.socket.on("close", () => {
          Atomics.sub(connectionCount, 0, 1);
          endIfDrained();
        });
        return server.emit("connection", event.socket);
      case "drop":
        return server.emit("drop");
      case "error": {
        const error = Object.assign(event.error, event.properties);
        return state === "binding" ? bound.reject(error) : server.emit("error", error);
      }
      case "close":
        state = "closed";
        events.close();
        return endIfDrained();
    }
  });

  const { allowHalfOpen, noDelay, keepAlive, keepAliveInitialDelay = 0 } = server as ServerOpts;
  const request: ListenRequest = {
    ...options,
    // A server takes the delay in milliseconds, and keeps it in seconds.
    socketOptions: {
      allowHalfOpen,
      noDelay,
      keepAlive,
      keepAliveInitialDelay: 1000 * keepAliveInitialDelay,
    },
    maxConnections: server.maxConnections,
    connectionCount,
    channel,
  };
  worker.postMessage(request, [channel]);

  const close = () => {
    events.postMessage("close");
    return closed.promise;
  };
  try {
    return { address: await bound.promise, close };
  } catch (error) {
    events.close();
    throw error;
  }
}

/** The thread loads no file, and so needs none of the options and preloads of the process. */
async function startThread(): Promise<Worker> {
  const source = `require("node:worker_threads").parentPort.on("message", ${String(servePort)})`;
  const worker = new Worker(source, { eval: true, execArgv: [], env: {} });
  // A later error ends the process, which would otherwise run on without its ports.
  await once(worker, "online");
  // The channel of each open port keeps the process alive.
  worker.unref();
  return worker;
}

/** Runs on the thread, from its source text. It can use nothing else in this file. */
function servePort(request: ListenRequest): void {
  const { port, host, backlog, drainMs, connectionCount, channel } = request;
  const { createServer } = process.getBuiltinModule("node:net");
  const { setImmediate } = process.getBuiltinModule("node:timers/promises");
  const { performance } = process.getBuiltinModule("node:perf_hooks");
  const server = createServer({ ...request.socketOptions, pauseOnConnect: true });
  const post = (event: PortEvent) => channel.postMessage(event);
  const postError = (error: Error) => post({ type: "error", error, properties: { ...error } });
  let hasJustAccepted = false;

  // A transfer needs a second file descriptor. Without one, it throws nothing, but returns
  // undefined, and the socket has let go of its handle without closing it.
  const transfer = (socket: Socket): boolean => {
    const { _handle: handle } = socket as Socket & { _handle: { close(): void } };
    const event: PortEvent = { type: "connection", socket };
    const result: unknown = channel.postMessage(event, [socket]);
    if (result === undefined) {
      handle.close();
      postError(Object.assign(new Error("accept EMFILE: too many open files"), { code: "EMFILE" }));
    }
    return result !== undefined;
  };

  server.on("error", postError).on("connection", (socket) => {
    hasJustAccepted = true;
    const hasRoom = Atomics.add(connectionCount, 0, 1) < request.maxConnections;
    if (!hasRoom) {
      post({ type: "drop" });
      socket.destroy();
    }
    if (!hasRoom || !transfer(socket)) {
      Atomics.sub(connectionCount, 0, 1);
    }
  });
  server.listen({ port, host, backlog, exclusive: true }, () =>
    post({ type: "listening", address: server.address() as AddressInfo }),
  );

  // Closing the port resets the connections that the kernel has queued, whose clients may have sent
  // a request already. Accept those first.
  const close = async () => {
    const deadline = performance.now() + drainMs;
    await setImmediate();
    do {
      hasJustAccepted = false;
      await setImmediate();
    } while (hasJustAccepted && performance.now() < deadline);
    server.close(() => post({ type: "close" }));
  };
  channel.once("message", () => void close());
}
