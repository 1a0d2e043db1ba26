import process from "node:process";
import { Worker } from "node:worker_threads";
import { lookUpHost } from "@dnd/async";
import type { EngineCalls, EngineEvent, EngineSettings } from "./engine.ts";
import { type Heartbeat, startHeartbeat } from "./stall_detector.ts";
import type { LookupReply, WorkerMessage, WorkerRequest } from "./worker.ts";

/** The words of NODE_OPTIONS, in which double quotes protect spaces. */
const OPTION_WORDS = /(?:[^\s"]|"(?:\\.|[^"\\])*")+/g;

/** Tests load the sources. */
const WORKER_PATH = import.meta.url.endsWith(".ts") ? "./worker.ts" : "./worker.js";

/** With Yarn's Plug'n'Play, no package can be found without these preloaded files. */
const YARN_LOADER = /\.pnp\.(?:cjs|loader\.mjs)$/;

/** The main thread's proxy for the `Engine` on the worker thread. */
export class EngineThread {
  readonly #onEvent: (event: EngineEvent) => void;
  readonly #pendingCalls = new Map<number, PromiseWithResolvers<unknown>>();
  #worker: Worker | undefined;
  #heartbeat: Heartbeat | undefined;
  #crashError: Error | undefined;
  #lastRequestId = 0;

  constructor(onEvent: (event: EngineEvent) => void) {
    this.#onEvent = onEvent;
  }

  /** Creates the worker thread and its engine. */
  spawn(settings: Omit<EngineSettings, "heartbeat">): void {
    this.#heartbeat = startHeartbeat(settings.profile);
    const workerData: EngineSettings = { ...settings, heartbeat: this.#heartbeat.timestamp };

    this.#worker = new Worker(new URL(WORKER_PATH, import.meta.url), {
      workerData,
      execArgv: moduleResolutionOptions(),
      env: { ...process.env, NODE_OPTIONS: "" },
    });
    this.#worker.on("message", (message: WorkerMessage) => this.#handleMessage(message));
    this.#worker.on("error", (error) => this.#handleCrash(error as Error));
  }

  /**
   * Calls a method of the engine.
   *
   * @throws {Error} whatever the method throws, or if the thread is not running
   */
  async call<Method extends keyof EngineCalls>(
    method: Method,
    ...args: Parameters<EngineCalls[Method]>
  ): Promise<Awaited<ReturnType<EngineCalls[Method]>>> {
    if (this.#worker === undefined) {
      throw new Error(`Cannot call ${method}(): the gossip node is not running`);
    }
    if (this.#crashError !== undefined) {
      throw this.#crashError;
    }

    const requestId = ++this.#lastRequestId;
    this.#worker.postMessage({ requestId, method, args } satisfies WorkerRequest);

    const call = Promise.withResolvers<unknown>();
    this.#pendingCalls.set(requestId, call);
    const value = await call.promise.finally(() => this.#pendingCalls.delete(requestId));
    return value as Awaited<ReturnType<EngineCalls[Method]>>;
  }

  /** Ends the worker thread, if there is one. */
  async terminate(): Promise<void> {
    this.#heartbeat?.stop();
    await this.#worker?.terminate();
    this.#worker = undefined;

    for (const call of this.#pendingCalls.values()) {
      call.reject(new Error("The gossip node has stopped"));
    }
  }

  #handleMessage(message: WorkerMessage): void {
    switch (message.type) {
      case "event":
        this.#onEvent(message.event);
        return;
      case "lookup": {
        const reply = (value: LookupReply) => message.replyTo.postMessage(value);
        lookUpHost(...message.args).then(
          (addresses) => reply({ addresses }),
          (error: Error) => reply({ error }),
        );
        return;
      }
      case "result":
        this.#pendingCalls.get(message.requestId)?.resolve(message.value);
        return;
      case "error": {
        const { requestId, error, code } = message;
        if (code !== undefined) {
          Object.assign(error, { code });
        }
        this.#pendingCalls.get(requestId)?.reject(error);
        return;
      }
    }
  }

  #handleCrash(error: Error): void {
    this.#crashError = error;
    this.#heartbeat?.stop();
    for (const call of this.#pendingCalls.values()) {
      call.reject(error);
    }

    const message = "the gossip thread has crashed; restart this node";
    this.#onEvent({ type: "log", level: "error", fields: { error }, message });
  }
}

/**
 * Returns the only options of Node.js that the worker inherits: those that locate its modules. A
 * preloaded module, such as a metrics exporter, would otherwise run a second time, and fail to bind
 * its port. With `--input-type`, the worker could not load a file at all.
 */
function moduleResolutionOptions(): string[] {
  const fromEnvironment = (process.env["NODE_OPTIONS"]?.match(OPTION_WORDS) ?? []).map((word) =>
    word.replace(/\\(.)|"/g, "$1"),
  );
  const words = [...fromEnvironment, ...process.execArgv];

  return words.flatMap((word, index) => {
    if (word.startsWith("--preserve-symlinks") || word.startsWith("--conditions=")) {
      return [word];
    }
    if (!YARN_LOADER.test(word)) {
      return [];
    }
    return word.startsWith("--") ? [word] : words.slice(index - 1, index + 1);
  });
}
