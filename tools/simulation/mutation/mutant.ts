/** A deliberate bug: one replacement in a source file. */
export interface Mutant {
  /** The path of the file, starting with the name of its project. */
  file: string;
  /** The code to replace. It must occur exactly once, apart from whitespace and trailing commas. */
  original: string;
  replacement: string;
  /**
   * The id of the scenario that catches the mutant, or `seed <number>` for a random run. It is
   * tried first, and the rest of the suite only if it passes.
   */
  caughtBy: string;
}
