// Translates the operations of a history into those of a coordinator, and their results back.
import { DndError } from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import type { ChangeFunction, TransactionOperation, WriteAck } from "@dnd/replication";
import { assertFitForClients } from "../cluster/registers.ts";
import { putOrDelete } from "../scenarios/fixtures.ts";
import type { Outcome } from "./linearizability.ts";
import type { Operation, Result } from "./specification.ts";

export function toRequest(operation: Operation): TransactionOperation {
  const { key = "" } = operation;
  switch (operation.kind) {
    case "read":
      return { op: "get", key };
    case "check":
      return { op: "check", key, ifMatch: operation.ifMatch, ifNoneMatch: operation.ifNoneMatch };
    case "modify":
      return { op: "modify", key, change: changeFor(operation) };
    case "touch":
      return { op: "touch", key, ttlMs: operation.ttlMs };
    case "increment":
      return { op: "increment", key, by: operation.by, ttlMs: operation.ttlMs };
    case "write": {
      const { ifMatch, ifNoneMatch, ttlMs } = operation;
      const value = operation.value === undefined ? undefined : Buffer.from(`${operation.value}`);
      return { ...putOrDelete(key, value), ifMatch, ifNoneMatch, ttlMs };
    }
  }
}

/** @param mayOmitValue whether the response is that of a transaction, or may come from a receipt */
export function toResult({ kind }: Operation, response: unknown, mayOmitValue: boolean): Result {
  if (response === undefined) {
    return {};
  }
  if (kind === "modify") {
    return { value: response as number };
  }

  const entry = kind === "read" ? (response as Entry) : (response as WriteAck).entry;
  const { value, version } = assertFitForClients(entry);
  if (value !== undefined) {
    return { value: Number(Buffer.from(value)), version };
  }
  const omitsValue = mayOmitValue && (kind === "write" || kind === "touch");
  return omitsValue ? { version, omitsValue } : { version };
}

/** Returns undefined if the error leaves the outcome open. */
export function outcomeOfError(error: unknown): Outcome | undefined {
  if (!(error instanceof DndError)) {
    throw error;
  }
  if (error.code === "precondition-failed" || error.code === "not-found") {
    return { status: "refused", index: error.index };
  }
  return error.outcome === "not-applied" ? { status: "not-applied" } : undefined;
}

function changeFor({ effect }: Operation & { kind: "modify" }): ChangeFunction<number | undefined> {
  return (current) => {
    const result = current && Number(Buffer.from(current.value));
    if (typeof effect === "string") {
      return { next: effect === "delete" ? null : undefined, result };
    }
    return { next: { value: Buffer.from(`${(result ?? 0) + effect.add}`) }, result };
  };
}
