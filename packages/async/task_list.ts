/** The progress of one piece of long work, in a unit that depends on its kind. */
export interface Task {
  readonly kind: string;
  /** Never decreases. */
  readonly done: number;
  /** May be an estimate, which the owner can revise. */
  total: number;
  /** A `performance.now()`. */
  readonly startedAt: number;
  /** The `performance.now()` at which `done` has last grown, or else the start. */
  readonly advancedAt: number;
  /** Why the work has last failed. The next advance clears it. */
  error: Error | undefined;
  advance(count: number): void;
  /** Removes the task from its list. */
  end(): void;
}

/** The long work that a node is doing. */
export class TaskList {
  readonly #tasks = new Set<Task>();

  get running(): Task[] {
    return [...this.#tasks];
  }

  /** Adds a task, which the caller must end. */
  start(kind: string, total: number): Task {
    const startedAt = performance.now();
    const task = {
      kind,
      done: 0,
      total,
      startedAt,
      advancedAt: startedAt,
      error: undefined,
      advance(count: number): void {
        if (count > 0) {
          task.done += count;
          task.advancedAt = performance.now();
          task.error = undefined;
        }
      },
      end: (): void => void this.#tasks.delete(task),
    };
    this.#tasks.add(task);
    return task;
  }
}
