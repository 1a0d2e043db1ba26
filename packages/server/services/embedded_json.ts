// Lists, watches and batches embed stored JSON in their own. Parsing and serializing it would
// respell its numbers: `1.10` as `1.1`, and `2.0`, which Python reads as a float, as `2`. Such a
// value is inserted as text instead. `JSON.rawJSON()` accepts no object or array.
import { hasNumber } from "@dnd/api";

/** Valid JSON text that {@linkcode stringifyWithValue} inserts as it is. */
export class RawJson {
  readonly text: string;

  constructor(text: string) {
    // An event has one line of data. JSON can have line breaks only between its tokens.
    this.text = text.replace(/[\r\n][ \t\r\n]*/g, "");
  }
}

/** Like `JSON.stringify`, for an object with other fields beside a `value` that may be raw. */
export function stringifyWithValue(fields: object): string {
  if (!("value" in fields && fields.value instanceof RawJson)) {
    return JSON.stringify(fields);
  }
  const others = JSON.stringify({ ...fields, value: undefined });
  return `${others.slice(0, -1)},"value":${fields.value.text}}`;
}

/** Whether parsing and serializing this valid JSON text would round or respell a number. */
export function changesNumber(text: string): boolean {
  return hasNumber(text, (literal) => String(Number(literal)) !== literal);
}
