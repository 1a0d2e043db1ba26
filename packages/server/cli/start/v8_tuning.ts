// Works around three costs in V8. All affect the whole process, so an embedded node does without.
import { executionAsyncResource } from "node:async_hooks";
import process from "node:process";
import { setFlagsFromString } from "node:v8";

const retained: object[] = [];

/** Call this once, when the process starts. */
export function tuneV8(): void {
  // Bun does not use V8, and warns about these calls.
  if (!("bun" in process.versions)) {
    keepHiddenClasses();
    keepNextTickOptimized();
    leaveRoomForBuffers();
  }
}

/**
 * Most objects of a request live for a moment, so a full garbage collection often finds none of a
 * kind. After two such collections, V8 frees their hidden class, and discards all optimized code
 * that refers to it. Which functions a process loses, and how often, is a matter of chance.
 */
function keepHiddenClasses(): void {
  setFlagsFromString("--retain-maps-for-n-gc=1000000");
}

/**
 * Node.js calls `process.nextTick` a dozen times for each HTTP request, and creates a small object
 * each time. A full garbage collection that finds none of these objects alive also frees their
 * hidden class. After a few such collections, V8 stops optimizing the function for good, and it
 * then takes several percent of a node's CPU time. Keeping one of the objects alive prevents that.
 */
function keepNextTickOptimized(): void {
  process.nextTick(() => retained.push(executionAsyncResource()));
}

/**
 * Dead buffers count towards the heap's limit until V8 frees them, which it does after 32 MB. A
 * small heap may by default grow by only 8 MB. While a node sends or receives files, it would then
 * spend most of its CPU time on full collections.
 */
function leaveRoomForBuffers(): void {
  setFlagsFromString("--heap-growing-percent=150");
}
