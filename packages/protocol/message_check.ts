// The generated encoders convert whatever they are given. They read a string in a `bytes` field as
// base64, and write "false" as true. The `verify` of protobufjs accepts such a string too, and a
// negative number in an unsigned field, so this module checks messages against the schema instead.
import { FIELD_TYPES } from "./generated/fields.ts";

interface Rule {
  expected: string;
  accepts(value: unknown): boolean;
}

/** The largest number below 2^64. */
const MAX_UINT64 = 2 ** 64 - 2 ** 11;
const MAX_SHOWN_LENGTH = 40;

const SCALAR_RULES: Record<string, Rule> = {
  bool: { expected: "a boolean", accepts: (value) => typeof value === "boolean" },
  string: {
    expected: "a string without lone surrogates",
    accepts: (value) => typeof value === "string" && value.isWellFormed(),
  },
  double: { expected: "a number", accepts: (value) => typeof value === "number" },
  bytes: {
    expected: "a Uint8Array (convert text with a TextEncoder)",
    accepts: (value) => tagOf(value) === "Uint8Array",
  },
  enum: numberRule(-(2 ** 31), 2 ** 31 - 1),
  fixed32: numberRule(0, 2 ** 32 - 1),
  uint32: numberRule(0, 2 ** 32 - 1),
  uint64: { ...numberRule(0, MAX_UINT64), expected: "a number from 0 to below 2^64" },
};

/** @throws {TypeError} if no message has this name, or a field has the wrong type */
export function checkMessage(name: string, message: unknown): void {
  if (!Object.hasOwn(FIELD_TYPES, name)) {
    throw new TypeError(`Cannot encode ${describe(name)}: the schema has no message of that name`);
  }
  checkValue(message, name, name);
}

function checkValue(value: unknown, type: string, path: string): void {
  const refuse = (expected: string) =>
    new TypeError(`Cannot encode ${path}: expected ${expected}, but got ${describe(value)}`);

  const rule = SCALAR_RULES[type];
  if (rule !== undefined) {
    if (!rule.accepts(value)) {
      throw refuse(rule.expected);
    }
  } else if (type.endsWith("[]")) {
    if (!Array.isArray(value)) {
      throw refuse("an array");
    }
    for (const [index, element] of value.entries()) {
      checkValue(element, type.slice(0, -"[]".length), `${path}[${index}]`);
    }
  } else {
    if (tagOf(value) !== "Object") {
      throw refuse(`an object with the fields of ${type}`);
    }
    checkFields(value as Record<string, unknown>, type, path);
  }
}

function checkFields(message: Record<string, unknown>, type: string, path: string): void {
  const fieldTypes = FIELD_TYPES[type] ?? {};
  // A misspelled `value` would otherwise turn an entry into a tombstone.
  const unknown = Object.keys(message).find(
    (name) => !Object.hasOwn(fieldTypes, name) && message[name] !== undefined,
  );
  if (unknown !== undefined) {
    const fields = Object.keys(fieldTypes).join(", ") || "none";
    throw new TypeError(`Cannot encode ${path}.${unknown}: the fields of ${type} are ${fields}`);
  }

  for (const [field, fieldType] of Object.entries(fieldTypes)) {
    const value = message[field];
    if (value === undefined || value === null) {
      continue;
    }
    if (!Object.hasOwn(message, field)) {
      throw new TypeError(`Cannot encode ${path}.${field}: it is inherited. Pass a plain object`);
    }
    checkValue(value, fieldType, `${path}.${field}`);
  }
}

function numberRule(min: number, max: number): Rule {
  return {
    expected: `a number from ${min} to ${max}`,
    accepts: (value) => typeof value === "number" && value >= min && value <= max,
  };
}

/** Unlike `instanceof`, this also recognizes a value from another realm, such as Jest's sandbox. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}

function describe(value: unknown): string {
  switch (typeof value) {
    case "string":
      return `the string ${JSON.stringify(value.slice(0, MAX_SHOWN_LENGTH))}`;
    case "number":
    case "bigint":
    case "boolean":
      return `the ${typeof value} ${value}`;
    default:
      return `a value of the type ${tagOf(value)}`;
  }
}
