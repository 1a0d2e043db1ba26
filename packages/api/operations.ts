// To add an operation on a key, add it to `BatchOperation`. The compiler then asks for its row
// here, and for each step that differs between operations: encoding, validation and the effect.
import type { BatchOperation, KeyValue } from "./key_value.ts";
import type { Preconditions } from "./options.ts";
import type { RepeatTag } from "./repeats.ts";

/** An operation that clients can send. Each is also a method of `KeyValue`. */
export type OperationName = BatchOperation["op"] & keyof KeyValue;

/** An `update` depends on the current value, and an unconditional `write` does not. */
export type OperationKind = "read" | "write" | "update";

interface Description {
  /** The kind without a precondition. It decides the protocol, queue, role and retries. */
  kind: OperationKind;
  /** What the result has besides a version. A `document` is a new value, which may be large. */
  returns: "nothing" | "item" | "existed" | "number" | "document";
  /** The HTTP method and the path before the key, if the operation has a route of its own. */
  route: readonly [method: string, path: string] | null;
}

/** Every operation on a key. `modify` carries a function, so it exists only within a node. */
export const OPERATIONS = {
  get: { kind: "read", returns: "item", route: ["GET", "/kv"] },
  put: { kind: "write", returns: "nothing", route: ["PUT", "/kv"] },
  delete: { kind: "write", returns: "existed", route: ["DELETE", "/kv"] },
  touch: { kind: "update", returns: "nothing", route: null },
  increment: { kind: "update", returns: "number", route: ["POST", "/increment"] },
  patch: { kind: "update", returns: "document", route: ["PATCH", "/kv"] },
  modify: { kind: "update", returns: "nothing", route: null },
} as const;

/** The names of the operations whose rows match a pattern. */
export type OperationWith<Pattern> = {
  [Name in OperationName]: (typeof OPERATIONS)[Name] extends Pattern ? Name : never;
}[OperationName];

/** Returns the kind of an operation. A precondition or an idempotency key makes it an update. */
export function kindOf(
  operation: { op: OperationName | "modify" } & Preconditions & RepeatTag,
): OperationKind {
  // An untyped caller can pass any name, which validation rejects later with a clear error.
  const kind = (OPERATIONS[operation.op] satisfies Description)?.kind ?? "update";
  const { ifMatch, ifNoneMatch, idempotencyKey } = operation;
  const needsConsensus = (ifMatch ?? ifNoneMatch ?? idempotencyKey) !== undefined;
  return kind === "write" && needsConsensus ? "update" : kind;
}

/** Whether an operation of a batch or a transaction changes nothing, and needs only to read. */
export function isReadOnly({ op }: { op: string }): boolean {
  return op === "get" || op === "check";
}
