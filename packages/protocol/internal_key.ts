// An *internal key* holds state that the cluster keeps about a client's key, its *owner*. It is in
// the owner's bucket and is an ordinary entry in every other respect, so bootstrap, handoff and
// anti-entropy carry it along. Clients can neither use such a key nor learn of it.
//
// The *record* of a transaction is a third kind of key. It is as hidden, but has no owner, and may
// own internal keys itself. Its name states its partition.

/** Starts every internal key. U+FFFF is a noncharacter, which Unicode reserves for internal use. */
const INTERNAL_PREFIX = "\uffffinternal/";
const FIRST_CODE_UNIT = 0xffff;

/** Starts the key of every record. */
export const RECORD_PREFIX: string = `${INTERNAL_PREFIX}t`;
const PARTITION_DIGITS = 4;
const RECORD_PATTERN = new RegExp(`^${RECORD_PREFIX}\\d{${PARTITION_DIGITS}}[0-9a-z]{19}$`);

/**
 * Returns one of the internal keys of a client's key.
 *
 * @param kind one ASCII character other than `t`, which tells the internal keys of an owner apart
 *
 * @example
 * ```ts
 * import { internalKey, ownerOf, partitionOf } from "@dnd/protocol";
 *
 * const key = internalKey("p", "cart/7");
 * console.log(ownerOf(key), partitionOf(key) === partitionOf("cart/7")); // cart/7 true
 * ```
 */
export function internalKey(kind: string, owner: string): string {
  return INTERNAL_PREFIX + kind + owner;
}

/** Whether a key is an internal key. */
export function isInternalKey(key: string): boolean {
  return hasPrefix(key, INTERNAL_PREFIX) && !isRecordKey(key);
}

/** Returns the client's key that an internal key belongs to. Any other key is its own owner. */
export function ownerOf(key: string): string {
  return isInternalKey(key) ? key.slice(INTERNAL_PREFIX.length + 1) : key;
}

/** Returns the key of the record of a transaction's attempt. */
export function recordKey(partition: number, ballot: string): string {
  return RECORD_PREFIX + String(partition).padStart(PARTITION_DIGITS, "0") + ballot;
}

/** Whether a key is the record of a transaction. */
export function isRecordKey(key: string): boolean {
  return hasPrefix(key, RECORD_PREFIX) && RECORD_PATTERN.test(key);
}

/** Every layer tests each key, so this tells a client's key by its first character alone. */
function hasPrefix(key: string, prefix: string): boolean {
  return key.charCodeAt(0) === FIRST_CODE_UNIT && key.startsWith(prefix);
}

/** Returns the ballot of the attempt after which a record is named. */
export function ballotOfRecord(record: string): string {
  return record.slice(RECORD_PREFIX.length + PARTITION_DIGITS);
}

export function partitionOfRecord(record: string): number {
  return Number(record.slice(RECORD_PREFIX.length, RECORD_PREFIX.length + PARTITION_DIGITS));
}
