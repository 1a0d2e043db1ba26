// A `JSON.rawJSON` is an object, so two for the same id would differ under `===` and as the keys of
// a Map. Each number therefore has one object, for as long as the application holds on to it.

const objectsByDigits = new Map<string, WeakRef<object>>();

/** Created at its first use, because older Cloudflare Workers have no such class. */
let cleanup: FinalizationRegistry<string> | undefined;

/** Returns the one `JSON.rawJSON` of a number's source text. */
export function rawNumberOf(literal: string): object {
  const known = objectsByDigits.get(literal)?.deref();
  if (known !== undefined) {
    return known;
  }

  // Copy the digits, because a slice would keep the whole document in memory.
  const digits = [...literal].join("");
  const created = JSON.rawJSON(digits);
  objectsByDigits.set(digits, new WeakRef(created));
  cleanup ??= new FinalizationRegistry(forget);
  cleanup.register(created, digits);
  return created;
}

function forget(digits: string): void {
  // The digits may have a new object by now.
  if (objectsByDigits.get(digits)?.deref() === undefined) {
    objectsByDigits.delete(digits);
  }
}
