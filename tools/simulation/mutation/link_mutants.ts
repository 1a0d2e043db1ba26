import type { Mutant } from "./mutant.ts";

/** Bugs that only a distant, narrow or half-broken link reveals. */
export const LINK_MUTANTS: Record<string, Mutant> = {};
