import { assertInvariant } from "@dnd/store/replica";

const SETTLED = Promise.resolve();

/**
 * Begins a stretch of code that must run without an `await`. Returns the function that ends it,
 * which fails if anything else has had the chance to run.
 */
export function forbidAwait(invariant: string): () => void {
  let hasYielded = false;
  void SETTLED.then(() => (hasYielded = true));
  return () => assertInvariant(!hasYielded, invariant);
}
