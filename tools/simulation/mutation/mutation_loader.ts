/**
 * Node.js module hooks that apply one mutant while its file is being loaded. Files on disk are not
 * changed. Register the hooks before importing the code under test:
 * `register(import.meta.resolve("@dnd/simulation/mutation-loader"), { data: mutant })`.
 *
 * @module
 */
import type { InitializeHook, LoadHook } from "node:module";
import type { Mutant } from "./mutants.ts";

let activeMutant: Mutant;

export const initialize: InitializeHook<Mutant> = (mutant) => {
  activeMutant = mutant;
};

export const load: LoadHook = async (url, context, nextLoad) => {
  const loaded = await nextLoad(url, context);
  if (!url.endsWith(`/${activeMutant.file}`)) {
    return loaded;
  }

  const source = Buffer.from(loaded.source as Uint8Array).toString();
  return { ...loaded, source: applyMutant(source, activeMutant) };
};

/**
 * Returns the mutated source of a file.
 *
 * @throws {Error} unless the mutant's `original` occurs exactly once
 */
export function applyMutant(source: string, { file, original, replacement }: Mutant): string {
  const parts = source.split(original);
  const occurrences = parts.length - 1;
  if (occurrences !== 1) {
    throw new Error(
      `Cannot apply the mutant: ${JSON.stringify(original)} occurs ${occurrences} times in ` +
        `${file} instead of once. Update it in tools/simulation/mutation/mutants.ts`,
    );
  }
  return parts.join(replacement);
}
