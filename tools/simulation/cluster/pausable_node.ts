// Pauses the process of one node, as SIGSTOP does. All nodes share the virtual clock, so each timer
// remembers whether that node has set it, and then waits for the end of the pause.
//
// Tracking this slows every promise down. Random runs therefore only stall a node's messages.
import { AsyncLocalStorage } from "node:async_hooks";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";

const RESTART_MS = 15 * SECOND_MS;

type StartTimer = (callback: () => void, delayMs?: number) => unknown;

/** A node whose process can be paused. Dispose of it before virtual time ends. */
export class PausableNode {
  readonly #cluster: SimulatedCluster;
  readonly #node: SimulatedNode;
  readonly #isOnNode = new AsyncLocalStorage<boolean>();
  readonly #timers = { setTimeout, setInterval, setImmediate, clearTimeout, clearInterval };
  /** The callbacks that have become due during the pause, by their timer. */
  #dueCallbacks: Map<unknown, () => void> | undefined;

  constructor(cluster: SimulatedCluster, node: SimulatedNode) {
    this.#cluster = cluster;
    this.#node = node;

    Object.assign(globalThis, {
      setTimeout: this.#gated(setTimeout),
      setInterval: this.#gated(setInterval),
      setImmediate: this.#gated(setImmediate as StartTimer),
      clearTimeout: this.#cancelling(clearTimeout),
      clearInterval: this.#cancelling(clearInterval),
    });
  }

  /** Restarts the node, so that all its timers can be paused. No node may restart afterwards. */
  async restart(): Promise<void> {
    await this.#node.stop();
    await this.run(() => this.#node.start());

    for (const node of this.#cluster.nodes) {
      const { handleRpc } = node.replicator;
      const handleOnReceiver: typeof handleRpc = (...request) =>
        this.#isOnNode.run(node === this.#node, () => handleRpc(...request));
      Object.assign(node.replicator, { handleRpc: handleOnReceiver });
    }
    await sleep(RESTART_MS);
  }

  /** Runs code as part of the node, so that its timers stand still during a pause. */
  run<T>(work: () => T): T {
    return this.#isOnNode.run(true, work);
  }

  /** Stops the node's timers, disk and messages at once, and resolves when it has resumed. */
  async pause(durationMs: number): Promise<void> {
    const dueCallbacks = new Map<unknown, () => void>();
    this.#dueCallbacks = dueCallbacks;
    this.#cluster.network.stall(this.#node, durationMs);
    await sleep(durationMs);

    dueCallbacks.forEach((callback) => callback());
    this.#dueCallbacks = undefined;
  }

  [Symbol.dispose](): void {
    Object.assign(globalThis, this.#timers);
    this.#isOnNode.disable();
  }

  #cancelling(clearTimer: typeof clearTimeout): typeof clearTimeout {
    return (timer) => {
      this.#dueCallbacks?.delete(timer);
      clearTimer(timer);
    };
  }

  #gated(startTimer: StartTimer): StartTimer {
    return (callback, delayMs) => {
      if (this.#isOnNode.getStore() !== true) {
        return startTimer(callback, delayMs);
      }
      const run = () => this.run(callback);
      const timer = startTimer(() => {
        if (this.#dueCallbacks === undefined) {
          run();
        } else {
          this.#dueCallbacks.set(timer, run);
        }
      }, delayMs);
      return timer;
    };
  }
}
