// Ids and values that are easy to get wrong. Each pool is small, so that two draws often collide.
import * as fc from "fast-check";

/** The settings of a property whose runs call real nodes. */
export const FEW_RUNS = { numRuns: 12, endOnFailure: true };

export const oddText = fc.oneof(
  fc.constantFrom("", "7", "0000000000000007", "a", "A", "a/b", "a%2Fb", "50%", "..", "é", "😀"),
  fc.string({ unit: "binary", maxLength: 3 }),
);

/** A record's id, as another program may have stored it: the text in its key, and its JSON. */
export const storedId = fc.oneof(
  oddText.map((text) => ({ text, json: JSON.stringify(text) })),
  fc.constantFrom("7", "0", "-1", "1234567890123456789").map((text) => ({ text, json: text })),
);

/** JSON text, which often has numbers that JavaScript would round. */
export const oddJson = fc
  .tuple(
    fc.constantFrom("1234567890123456789", "0.12345678901234567890123", "1e400", "null", "1.5"),
    fc.constantFrom('"\\ud800"', '{"__proto__":{"a":null}}', "[]", '"text"'),
    fc.jsonValue({ maxDepth: 1 }).map((value) => JSON.stringify(value)),
  )
  .map((items) => `[${items.join(",")}]`);

/** Parses JSON, and keeps the digits of every number. */
export function parseExactly(json: string | Uint8Array | undefined): unknown {
  const text = typeof json === "string" ? json : new TextDecoder().decode(json);
  return JSON.parse(text, (_, value: unknown, context?: { source: string }) =>
    typeof value === "number" ? JSON.rawJSON(context?.source ?? "") : value,
  );
}
