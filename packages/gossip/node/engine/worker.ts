/**
 * The entry point of the worker thread. It runs the method calls that `EngineThread` posts, and
 * posts their results and the engine's events back.
 */
import { once } from "node:events";
import { MessageChannel, type MessagePort, parentPort, workerData } from "node:worker_threads";
import type { Lookup } from "../../net/dns_resolver.ts";
import { Engine, type EngineCalls, type EngineEvent, type EngineSettings } from "./engine.ts";

/** A call of an {@linkcode Engine} method, from the main thread to the worker. */
export interface WorkerRequest {
  readonly requestId: number;
  readonly method: keyof EngineCalls;
  readonly args: readonly unknown[];
}

/** The main thread's answer to a `lookup` message. */
export type LookupReply = { addresses: { address: string }[] } | { error: Error };

/** A message from the worker to the main thread. */
export type WorkerMessage =
  | { readonly type: "lookup"; readonly args: Parameters<Lookup>; readonly replyTo: MessagePort }
  | { readonly type: "event"; readonly event: EngineEvent }
  | { readonly type: "result"; readonly requestId: number; readonly value: unknown }
  | {
      readonly type: "error";
      readonly requestId: number;
      readonly error: Error;

      /** Sent separately, because structured cloning drops an error's `code` property. */
      readonly code: string | undefined;
    };

if (parentPort === null) {
  throw new Error("This module must be started by GossipNode, as a worker thread");
}

const port = parentPort;
const emit = (event: EngineEvent) => post({ type: "event", event });
const engine = new Engine(workerData as EngineSettings, emit, lookUpOnMainThread);
port.on("message", (request: WorkerRequest) => void handleRequest(request));

async function handleRequest({ requestId, method, args }: WorkerRequest): Promise<void> {
  try {
    const target = (method in engine ? engine : engine.swim) as EngineCalls | undefined;
    const call = target?.[method].bind(target) as ((...args: unknown[]) => unknown) | undefined;
    const value = await call?.(...args);
    post({ type: "result", requestId, value });
  } catch (thrown) {
    const error = thrown as NodeJS.ErrnoException;
    post({ type: "error", requestId, error, code: error.code });
  }
}

/**
 * A thread cannot end while it has a lookup in flight, and lookups cannot be cancelled. The main
 * thread also shares each lookup with the rest of the process.
 */
async function lookUpOnMainThread(...args: Parameters<Lookup>): ReturnType<Lookup> {
  const { port1: replies, port2: replyTo } = new MessageChannel();
  port.postMessage({ type: "lookup", args, replyTo } satisfies WorkerMessage, [replyTo]);

  const [reply] = (await once(replies, "message")) as [LookupReply];
  replies.close();
  if ("error" in reply) {
    throw reply.error;
  }
  return reply.addresses;
}

function post(message: WorkerMessage): void {
  port.postMessage(message);
}
