// What a client can do with one key. Every front end translates its requests into these operations,
// and they are validated here, before any I/O.
import {
  type ChangeFunction,
  checkIncrement,
  checkPreconditions,
  DndError,
  type Increment,
  invalidArgument,
  kindOf,
  type LikelyEffect,
  OPERATIONS,
  type OperationWith,
  type Preconditions,
  type RepeatTag,
  type StoredValue,
} from "@dnd/api";
import type { Entry } from "@dnd/protocol";
import { checkContent, checkKey, checkTtl } from "@dnd/store/replica";
import type { Acks } from "./replicate.ts";
import { checkTag } from "./tags.ts";

/** `ifMatch` and `ifNoneMatch` may list several versions, separated by commas. */
interface WriteFields extends Preconditions, RepeatTag {
  key: string;
  /** Time to live in milliseconds. An increment uses it only if it creates the key. */
  ttlMs?: number;
}

interface Put extends WriteFields, Pick<StoredValue, "value" | "contentType"> {
  op: "put";
  /** With a precondition and without `ttlMs`: keeps the key's expiry time. Default: false. */
  keepTtl?: boolean;
  /**
   * Without a precondition or `ttlMs`: the expiry time, in milliseconds since the Unix epoch. A
   * time in the past makes the put a delete. The caller checks that it is not too far ahead.
   */
  absoluteExpiry?: number | undefined;
}

/**
 * - `put` and `delete` replace the value and its TTL.
 * - `touch` replaces only the TTL, and fails with `not-found` if the key is absent.
 * - `increment` adds `by` (default: 1) to a JSON integer, or to 0 if the key is absent. It can fail
 *   with `wrong-type`, `out-of-range` or `overflow`.
 * - `patch` applies `value`, which must be valid JSON, as a merge patch (RFC 7396). It can fail
 *   with `wrong-type` or `value-too-large`.
 * - `modify` applies a change function, and fails with whatever that throws.
 */
export type WriteOperation =
  | Put
  | (WriteFields & { op: "delete" })
  | (WriteFields & { op: "touch" })
  | (WriteFields & Increment & { op: "increment" })
  | (WriteFields & { op: "patch"; value: Uint8Array; selectDocument?: SelectDocument })
  | {
      op: "modify";
      key: string;
      change: ChangeFunction<unknown>;
      likelyEffect?: LikelyEffect | undefined;
      /** About how many bytes the function carries, such as a value that it stores. Default: 0. */
      inputBytes?: number | undefined;
    };

/**
 * Decides whether a patch returns the patched document: returns the result of `encode`, or
 * undefined to skip the encoding. It is called again if the round is retried. Skipping is safe only
 * if every patch passes a `maxValueBytes` within the store's limit.
 */
type SelectDocument = (encode: () => Uint8Array) => Uint8Array | undefined;

/** A read or a write of one key. */
export type Operation = { op: "get"; key: string } | WriteOperation;

/**
 * Operations of one kind on one key, whose timestamps, if any, ascend. They are executed in order:
 * reads share a read, unconditional writes share both phases, and updates share a round.
 */
export type Run<T extends Operation = Operation> = readonly [T, ...T[]];

/** What has become of a run. */
export interface RunResult<T> {
  /** The result or the error of each operation. */
  results: PromiseSettledResult<T>[];
  /** Whether the answer has settled for less than a majority. */
  isDegraded: boolean;
  /** Whether another node coordinates updates of the key too, which slows both down. */
  isContended?: boolean;
  /** How many operations were recognized as repeats, although their client did not say so. */
  repeatCount?: number;
}

/** An acknowledged write. */
export interface WriteAck extends Omit<Acks, "isDegraded"> {
  /**
   * The stored entry or tombstone, with its new version. `touch` may omit the value, and so may the
   * repeat of an update, if the key has changed since.
   */
  entry: Entry;
  /** Whether the key had a value before. */
  existed: boolean;
}

/** A get returns the live entry, if any, and a modify the result of its function. */
export type ResultOf<T extends Operation> = T extends { op: OperationWith<{ kind: "read" }> }
  ? Entry | undefined
  : T extends { change: ChangeFunction<infer Result> }
    ? Result
    : WriteAck;

/** Returns the size of the value that an operation carries, or 0. */
export function valueBytesOf(operation: Operation & { value?: Uint8Array }): number {
  return (operation.op === "modify" ? operation.inputBytes : operation.value?.length) ?? 0;
}

/** Returns the result of a run of one operation, or throws its error. */
export function soleResult<T>([result]: PromiseSettledResult<T>[]): T {
  if (result?.status !== "fulfilled") {
    throw result?.reason;
  }
  return result.value;
}

/** @throws {DndError} if the key, the value or another field of an operation is invalid */
export function checkOperation(operation: Operation, maxValueBytes: number = Infinity): void {
  checkKey(operation.key);

  switch (operation.op) {
    case "get":
    case "modify":
      return;
    case "put":
    case "patch":
      checkValueSize(operation.value, maxValueBytes);
      checkContent(operation);
      break;
    case "increment":
      checkIncrement(operation);
      break;
    case "delete":
      if (operation.ttlMs !== undefined) {
        throw invalidArgument("Cannot delete with a TTL: use touch to let a key expire");
      }
      break;
    case "touch":
      break;
    default: {
      const name = JSON.stringify((operation satisfies never as Operation).op);
      const known = Object.keys(OPERATIONS).filter((op) => op !== "modify");
      throw invalidArgument(`Unknown operation ${name}: expected one of ${known.join(", ")}`);
    }
  }

  if (operation.ttlMs !== undefined) {
    checkTtl(operation.ttlMs);
  }
  checkPreconditions(operation);
  checkTag(operation);
  if (operation.op === "put" && operation.keepTtl === true && kindOf(operation) === "write") {
    throw invalidArgument("Invalid keepTtl: it requires ifMatch or ifNoneMatch");
  }
}

/** @throws {DndError} if an operation is invalid, or does not continue its run */
export function checkRun(run: Run, maxValueBytes: number | undefined): void {
  run.forEach((operation, position) => {
    checkOperation(operation, maxValueBytes);
    if (position > 0 && !continuesRun(run[position - 1] as Operation, operation)) {
      throw invalidArgument("Cannot execute a run whose keys, kinds or timestamps do not fit");
    }
  });
}

/** @throws {DndError} `value-too-large` */
export function checkValueSize(bytes: Uint8Array, maxValueBytes: number): void {
  if (bytes.length > maxValueBytes) {
    const message = `Cannot store a value of ${bytes.length} bytes: the limit is ${maxValueBytes} bytes`;
    throw new DndError("value-too-large", message);
  }
}

/**
 * Whether an operation may directly follow another in a run. Timestamps must ascend, because a run
 * of writes is judged by its last one.
 */
export function continuesRun(previous: Operation, next: Operation): boolean {
  const [earlier, later] = [previous, next].map((each) => (each as RepeatTag).timestamp);
  const isInOrder =
    earlier === undefined || later === undefined ? earlier === later : earlier < later;
  return previous.key === next.key && kindOf(previous) === kindOf(next) && isInOrder;
}
