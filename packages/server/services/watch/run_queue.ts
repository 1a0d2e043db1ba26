import { setImmediate } from "@dnd/async";

/** How many tasks continue in one iteration of the event loop. */
const TASKS_PER_TURN = 64;

/** How many steps those tasks may take together. A step is about as costly as a socket write. */
const STEPS_PER_TURN = 1024;

/** Spreads the work of many tasks over iterations of the event loop, in round-robin order. */
export class RunQueue {
  readonly #waiting: ((steps: number) => void)[] = [];

  /** Waits for the caller's turn. Resolves to the number of steps that it may then take. */
  nextTurn(): Promise<number> {
    if (this.#waiting.length === 0) {
      setImmediate(() => this.#runTurn());
    }
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  #runTurn(): void {
    const tasks = this.#waiting.splice(0, TASKS_PER_TURN);
    if (this.#waiting.length > 0) {
      setImmediate(() => this.#runTurn());
    }

    for (const resume of tasks) {
      resume(STEPS_PER_TURN / tasks.length);
    }
  }
}
