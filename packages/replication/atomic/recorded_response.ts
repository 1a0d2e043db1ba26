// What a receipt records of an update's result, so that a repeat gets the same response.
import { createHash } from "node:crypto";
import { contentTypeOf, DndError, type DndErrorCode, invalidArgument, OPERATIONS } from "@dnd/api";
import { decode, encodeUnchecked, type Entry } from "@dnd/protocol";
import { withoutBallot } from "@dnd/store/replica";
import type { WriteOperation } from "../coordinator/operation.ts";
import { outdatedError, outOfWindowError } from "../coordinator/tags.ts";
import { type Send, isWithinWindow, type ReceiptLookup, timeOf } from "../paxos/receipts.ts";

/** Enough for every counter. Each round of the key carries all its receipts. */
const MAX_VALUE_BYTES = 64;

/** Each receipt stores a fingerprint, so it has only the start of a SHA-256. */
const FINGERPRINT_BYTES = 8;

/** An older send may have arrived before, by a proxy that retries, whatever its mark says. */
const MAX_FIRST_SEND_AGE_MS = 3_000;

/** Matches `errorPrefix`, even if the message of a long key has been shortened. */
const ERROR_PREFIX_PATTERN = /^Cannot update ".*": /s;

/** A send of an update that has an idempotency key. */
export interface KeyedSend extends Send {
  /** Whether a later write of the key in the same request depends on this one's order. */
  isFollowed: boolean;
  /** A hash of the operation, which reveals an idempotency key that was used for another. */
  fingerprint: Buffer;
  returnsValue: boolean;
}

/** An update's outcome, which is whether the key existed, and the state directly after it. */
interface Response {
  outcome: PromiseSettledResult<unknown>;
  entry: Entry;
}

interface Arrival {
  attempt: number | undefined;
  /** In milliseconds since the Unix epoch. */
  arrivalTime: number;
}

type Fingerprinted = Exclude<WriteOperation, { op: "modify" }>;

/** Returns undefined for an operation without an idempotency key. */
export function keyedSendOf(
  operation: WriteOperation,
  request: Arrival & { isFollowed: boolean },
): KeyedSend | undefined {
  if (operation.op === "modify" || operation.idempotencyKey === undefined) {
    return undefined;
  }

  const { returns } = OPERATIONS[operation.op];
  const returnsValue = returns === "number" || returns === "document";
  const fingerprint = fingerprintOf(operation);
  return toSend(operation.idempotencyKey, request, { ...request, fingerprint, returnsValue });
}

/** Like {@linkcode keyedSendOf}, for the operations of a transaction. */
export function keyedSendOfAll(
  operations: readonly { op: string; key: string }[],
  idempotencyKey: string,
  request: Arrival,
): KeyedSend {
  const hash = createHash("sha256");
  for (const operation of operations) {
    hash.update(JSON.stringify(operation.key)).update(fingerprintOf(operation as Fingerprinted));
  }
  const fingerprint = hash.digest().subarray(0, FINGERPRINT_BYTES);
  return toSend(idempotencyKey, request, { isFollowed: false, fingerprint, returnsValue: false });
}

function toSend(
  uuid: string,
  { attempt, arrivalTime }: Arrival,
  { isFollowed, fingerprint, returnsValue }: Omit<KeyedSend, keyof Send>,
): KeyedSend {
  const idempotencyKey = Buffer.from(uuid.replaceAll("-", ""), "hex");
  const isRecent = arrivalTime - timeOf(idempotencyKey) < MAX_FIRST_SEND_AGE_MS;
  const isFirst = attempt === 1 && isRecent;
  return { idempotencyKey, isFirst, isFollowed, fingerprint, returnsValue };
}

/** Nodes of different releases must agree on this, so a new field counts only where it is used. */
function fingerprintOf(operation: Fingerprinted): Buffer {
  const { op, ttlMs, ifMatch, ifNoneMatch } = operation;
  const { by = 1, min, max } = op === "increment" ? operation : {};
  const fields: unknown[] = [op, op === "increment" ? by : undefined, ttlMs, ifMatch, ifNoneMatch];
  if (op === "put") {
    fields.push(contentTypeOf(operation), operation.keepTtl === true);
  }
  if ((min ?? max) !== undefined) {
    fields.push(min, max);
  }

  return createHash("sha256")
    .update(JSON.stringify(fields))
    .update(op === "put" || op === "patch" ? operation.value : "")
    .digest()
    .subarray(0, FINGERPRINT_BYTES);
}

/**
 * Whether a send must leave a receipt even if it changes nothing. Otherwise a late send could take
 * a lock after its caller was told that it had not. A first send is exempt, because its client
 * ignores that answer once it has made another send. It cannot ignore the effect of a later write.
 */
export function needsReceipt(send: KeyedSend | undefined): boolean {
  return send !== undefined && (!send.isFirst || send.isFollowed);
}

export function recordResponse(send: KeyedSend, { outcome, entry }: Response): Uint8Array {
  const { fingerprint: operationHash, returnsValue } = send;
  if (outcome.status === "rejected") {
    const { code = "internal", message } = outcome.reason as Partial<DndError>;
    const errorReason = message?.replace(ERROR_PREFIX_PATTERN, "");
    return encodeUnchecked("RecordedResponse", { operationHash, errorCode: code, errorReason });
  }

  // An empty value is the placeholder of a document that its batch has no room to return.
  const { value, expiresAt } = entry;
  const size = value?.length ?? 0;
  return encodeUnchecked("RecordedResponse", {
    operationHash,
    version: withoutBallot(entry.version),
    existed: outcome.value === true,
    value: returnsValue && size > 0 && size <= MAX_VALUE_BYTES ? value : undefined,
    expiresAt,
  });
}

/**
 * Returns the response that a receipt has recorded. Its entry lacks a value that was too large for
 * the receipt, unless that is still the key's current value.
 */
export function replayResponse(send: KeyedSend, recorded: Uint8Array, current: Entry): Response {
  const { key } = current;
  const response = decode("RecordedResponse", recorded);
  const { operationHash, errorCode, errorReason, version, existed, expiresAt } = response;
  // A stored receipt may lack the hash. Refusing its repeat would make the client apply it again.
  if (operationHash.length > 0 && !send.fingerprint.equals(operationHash)) {
    const problem = "its idempotency key belongs to a different write. Use a new one for each";
    const reason = invalidArgument(errorPrefix(key) + problem);
    return { outcome: { status: "rejected", reason }, entry: current };
  }
  if (errorCode !== "") {
    const reason = new DndError(errorCode as DndErrorCode, errorPrefix(key) + errorReason);
    return { outcome: { status: "rejected", reason }, entry: current };
  }

  const isCurrent = withoutBallot(current.version) === version;
  const value = response.value ?? (isCurrent ? current.value : undefined);
  const entry = { key, version, value, expiresAt };
  return { outcome: { status: "fulfilled", value: existed }, entry };
}

/**
 * Returns the error for a send that may or may not be a repeat.
 *
 * @param now this node's time, in milliseconds since the Unix epoch
 */
export function refusalOf(
  key: string,
  send: KeyedSend,
  { kind }: ReceiptLookup,
  now: number,
): DndError {
  const leadMs = timeOf(send.idempotencyKey) - now;
  if (kind === "out-of-window" && !isWithinWindow(leadMs)) {
    return outOfWindowError(key, "idempotency key", leadMs);
  }

  if (kind === "acknowledged") {
    const problem = "its client has since sent a later idempotency key in the same lane";
    return outdatedError(key, `${problem}. It may have been applied before that`);
  }

  const [problem, remedy] =
    kind === "forgotten"
      ? ["it has had too many updates with later idempotency keys", "with a new idempotency key"]
      : ["a wrong clock has dated an earlier update of it ahead", "without an idempotency key"];
  const caveat = "If the write was sent before, it may have been applied then";
  return outdatedError(key, `${problem}. ${caveat}. Otherwise send it ${remedy}`);
}

/** The start of the messages of an update's errors, which a receipt need not store. */
export function errorPrefix(key: string): string {
  return `Cannot update ${JSON.stringify(key)}: `;
}
