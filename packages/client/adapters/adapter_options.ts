import {
  checkArgument,
  checkLevel,
  checkOptions,
  type ConsistencyLevel,
  invalidArgument,
  type OptionTypes,
} from "@dnd/api";

/**
 * Checks the options of an adapter when it is created. Some hosts hide the errors of their store,
 * so a slip would otherwise look like a cache that never has a hit.
 *
 * @param types those of the options other than `client` and `prefix`
 * @throws {DndError} `invalid-argument`
 */
export function checkAdapterOptions(
  owner: string,
  options: { client: unknown; consistency?: ConsistencyLevel } | undefined,
  types: OptionTypes,
): void {
  checkArgument(`option "client" of ${owner}`, options?.client, "a client or a node");
  checkOptions(owner, options, { client: "anything", prefix: "a string", ...types });
  checkLevel(options?.consistency);
}

/** @throws {DndError} `invalid-argument` unless the duration is absent or positive */
export function checkDuration(name: string, durationMs: number | undefined, owner: string): void {
  if (durationMs !== undefined && durationMs <= 0) {
    const remedy = "expected a positive number of milliseconds";
    throw invalidArgument(`Invalid ${name} ${durationMs} of ${owner}: ${remedy}`);
  }
}
