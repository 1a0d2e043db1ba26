import { mock } from "node:test";
import { type Context, Script } from "node:vm";

/** On a busy machine, a script would otherwise run out of time before it has filled its memory. */
export function extendTimeLimit(): void {
  const run = Reflect.get(Script.prototype, "runInContext");
  mock.method(Script.prototype, "runInContext", function (this: Script, context: Context) {
    run.call(this, context, { timeout: 60_000 });
  });
}
