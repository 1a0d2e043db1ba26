import { EventEmitter } from "node:events";
import process from "node:process";
import { inspect } from "node:util";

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
    for (const listener of listeners) {
      try {
        listener.apply(this, args);
      } catch (error) {
        process.emitWarning(`A listener of the store's "${String(name)}" event has thrown`, {
          code: "DND_LISTENER_FAILED",
          detail: inspect(error),
        });
      }
    }
    return listeners.length > 0;
  }
}
