// An *internal key* holds state that the cluster keeps about a client's key, its *owner*. It is in
// the owner's bucket and is an ordinary entry in every other respect, so bootstrap, handoff and
// anti-entropy carry it along. Clients can neither use such a key nor learn of it.

/** Starts every internal key. U+FFFF is a noncharacter, which Unicode reserves for internal use. */
const INTERNAL_PREFIX = "\uffffinternal/";

/**
 * Returns one of the internal keys of a client's key.
 *
 * @param kind one ASCII character, which tells the internal keys of an owner apart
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
  return key.startsWith(INTERNAL_PREFIX);
}

/** Returns the client's key that an internal key belongs to. Any other key is its own owner. */
export function ownerOf(key: string): string {
  return isInternalKey(key) ? key.slice(INTERNAL_PREFIX.length + 1) : key;
}
