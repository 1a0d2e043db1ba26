// Node.js calls `process.nextTick` a dozen times for each HTTP request, and creates a small object
// each time. A full garbage collection that finds none of these objects alive also frees their
// hidden class. After a few such collections, V8 stops optimizing the function for good, and it
// then takes several percent of a node's CPU time. Keeping one of the objects alive prevents that.
import { executionAsyncResource } from "node:async_hooks";
import process from "node:process";

const retained: object[] = [];

/** Call this once, when the process starts. */
export function keepNextTickOptimized(): void {
  // Bun does not use V8, and warns when `executionAsyncResource` is called.
  if (!("bun" in process.versions)) {
    process.nextTick(() => retained.push(executionAsyncResource()));
  }
}
