import { mock } from "node:test";
import { type Context, Script } from "node:vm";

/** Replaces the time after which the engine interrupts a script, until `mock.reset()`. */
export function setTimeLimit(timeoutMs: number): void {
  const run = Reflect.get(Script.prototype, "runInContext");
  mock.method(Script.prototype, "runInContext", function (this: Script, context: Context) {
    run.call(this, context, { timeout: timeoutMs });
  });
}
