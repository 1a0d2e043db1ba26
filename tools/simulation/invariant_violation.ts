/** The simulated cluster has broken one of dnd's guarantees. */
export class InvariantViolation extends Error {
  override readonly name: string = "InvariantViolation";
}

/** @throws {InvariantViolation} with the message, unless the condition is true */
export function invariant(condition: boolean, message: string): asserts condition {
  if (!condition) {
    throw new InvariantViolation(message);
  }
}
