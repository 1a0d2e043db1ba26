import { EventEmitter } from "node:events";
import process from "node:process";
import { inspect } from "node:util";
import { isPromise } from "node:util/types";

/**
 * An emitter whose listeners cannot harm the code that emits, or each other. Events are emitted in
 * the middle of a commit, where an exception would fail writes that are already durable. It becomes
 * the process warning `DND_LISTENER_FAILED` instead.
 */
export class IsolatingEmitter<
  Events extends Record<keyof Events, unknown[]>,
> extends EventEmitter<Events> {
  override emit(name: unknown, ...args: unknown[]): boolean {
    const listeners = (this as EventEmitter).rawListeners(name as string);
    const warn = (error: unknown) =>
      process.emitWarning(`A listener of the store's "${String(name)}" event has thrown`, {
        code: "DND_LISTENER_FAILED",
        detail: inspect(error),
      });

    for (const listener of listeners) {
      try {
        const result: unknown = listener.apply(this, args);
        if (isPromise(result)) {
          result.catch(warn);
        }
      } catch (error) {
        warn(error);
      }
    }
    return listeners.length > 0;
  }
}
