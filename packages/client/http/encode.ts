import {
  type BatchOperation,
  bytesToText,
  checkIncrement,
  checkKeyText,
  encodePatch,
  encodeValue,
  formatDuration,
  invalidArgument,
  normalizePreconditions,
  type PutOptions,
  type TransactionOperation,
  type WireOperation,
} from "@dnd/api";

/** One operation in the body of `POST /transaction`. */
type WireTransactionOperation = Omit<WireOperation, "op"> & Pick<TransactionOperation, "op">;

/** Converts an operation of a transaction to its wire format. */
export function encodeTransactionOperation(
  operation: TransactionOperation,
  { raw }: { raw?: boolean },
): WireTransactionOperation {
  if (operation.op === "check") {
    // A check has the fields of a delete.
    return { ...encodeOperation({ ...operation, op: "delete" }), op: "check" };
  }
  const encoded = encodeOperation(operation);
  return operation.op === "get" ? { ...encoded, raw } : encoded;
}

/** Converts an operation to its wire format. */
export function encodeOperation(operation: BatchOperation): WireOperation {
  const { op, key } = operation;
  // A key that is not a string would make the node refuse the whole batch, so it is rejected here.
  // Any other invalid key is left to the node, which fails only that operation.
  if (typeof key !== "string") {
    checkKeyText(key);
  }
  if (operation.op === "get") {
    return { op, key };
  }

  // A delete has no TTL. If a caller passes one anyway, the node refuses it.
  const { ttlMs } = operation as { ttlMs?: number };
  const ttl = formatTtl({ ttlMs });
  const { ifMatch, ifNoneMatch } = normalizePreconditions(operation);
  // Extend this object in place. In V8, a spread with added properties costs many times as much.
  const write: WireOperation = { op, key, ifMatch, ifNoneMatch, ttl };
  if (operation.op === "increment") {
    // Check the numbers here, because JSON would turn NaN into null before the node sees it.
    checkIncrement(operation);
    const { by, min, max } = operation;
    return Object.assign(write, { by, min, max });
  }
  if (operation.op === "patch") {
    return Object.assign(write, bytesToText(encodePatch(operation.value)));
  }
  if (operation.op === "put") {
    const { value: bytes, contentType } = encodeValue(operation.value, operation.contentType);
    // Only `update()` and `transact()` set this field.
    const { keepTtl } = operation as Pick<WireOperation, "keepTtl">;
    return Object.assign(write, { contentType, keepTtl }, bytesToText(bytes));
  }
  operation.op satisfies "delete" | "touch";
  return write;
}

/** Formats a write's TTL. The node checks its range, but no duration spells Infinity or NaN. */
export function formatTtl({ ttlMs }: PutOptions): string | undefined {
  if (typeof ttlMs === "number" && !Number.isFinite(ttlMs)) {
    throw invalidArgument(
      `Invalid ttlMs ${ttlMs}: expected a finite number of milliseconds. For no expiry, omit ttlMs`,
    );
  }
  return ttlMs === undefined ? undefined : formatDuration(ttlMs);
}
