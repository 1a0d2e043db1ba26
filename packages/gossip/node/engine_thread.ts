import process from "node:process";
import { Worker } from "node:worker_threads";
import { BEAT_MS, type Engine, type EngineSettings, type Report } from "./engine.ts";
import type { Answer, Call } from "./worker.ts";

/** The main thread's end of the thread in which the {@linkcode Engine} lives. */
export class EngineThread {
  readonly #worker: Worker;
  readonly #heart: NodeJS.Timeout;
  readonly #calls = new Map<number, (answer: Answer) => void>();
  #lastCall = 0;
  #failure: Error | undefined;

  constructor(settings: Omit<EngineSettings, "beats">, hear: (report: Report) => void) {
    const beats = new Int32Array(new SharedArrayBuffer(4));
    const workerData: EngineSettings = { ...settings, beats };
    this.#heart = setInterval(() => Atomics.add(beats, 0, 1), BEAT_MS);
    // A thread inherits the options of `node`, and with this one it refuses to load a file.
    const execArgv = process.execArgv.join().includes("--input-type") ? [] : undefined;
    this.#worker = new Worker(new URL("./worker.js", import.meta.url), { workerData, execArgv });
    this.#worker.on("message", (message: { report: Report } | Answer) => {
      if ("report" in message) hear(message.report);
      else this.#calls.get(message.answer)?.(message);
    });
    this.#worker.on("error", (error) => {
      this.#failure = error;
      clearInterval(this.#heart);
      for (const [answer, resolve] of this.#calls) resolve({ answer, error });
      hear({ type: "log", level: "error", fields: { error }, message: "gossip has ended" });
    });
  }

  /** Calls a method of the engine. */
  async call(method: keyof Engine, argument?: unknown): Promise<unknown> {
    if (this.#failure !== undefined) throw this.#failure;
    const call = ++this.#lastCall;
    const answered = new Promise<Answer>((resolve) => this.#calls.set(call, resolve));
    this.#worker.postMessage({ call, method, argument } satisfies Call);
    const { value, error, code } = await answered;
    this.#calls.delete(call);
    if (error !== undefined) throw code === undefined ? error : Object.assign(error, { code });
    return value;
  }

  async end(): Promise<void> {
    clearInterval(this.#heart);
    await this.#worker.terminate();
  }
}
