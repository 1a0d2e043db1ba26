// Emits an encoder and a decoder for each message, on top of the reader and writer of protobufjs.
//
// They work on plain objects. The codecs that pbjs emits decode into instances of classes, which
// track the presence of each field through accessors, and must then be copied to plain objects.
// That takes longer than reading the bytes.

const WIRE_TYPES = { varint: 0, fixed64: 1, lengthDelimited: 2, fixed32: 5 };

const NUMBER = { wireType: WIRE_TYPES.varint, zero: "0", isSet: (value) => `${value} !== 0` };

/**
 * For each scalar type of the schema: its wire type, its default value, and the test for any other
 * value. `read` and `write` name the methods of protobufjs, if they differ from the type.
 */
const SCALARS = {
  bool: { wireType: WIRE_TYPES.varint, zero: "false", isSet: (value) => `${value} !== false` },
  bytes: {
    wireType: WIRE_TYPES.lengthDelimited,
    zero: "NO_BYTES",
    isSet: (value) => `${value}.length > 0`,
  },
  double: { wireType: WIRE_TYPES.fixed64, zero: "0", isSet: (value) => `!Object.is(${value}, 0)` },
  enum: { ...NUMBER, read: "int32", write: "int32" },
  fixed32: { ...NUMBER, wireType: WIRE_TYPES.fixed32 },
  string: {
    wireType: WIRE_TYPES.lengthDelimited,
    zero: '""',
    isSet: (value) => `${value} !== ""`,
    read: "stringVerify",
  },
  uint32: NUMBER,
  uint64: NUMBER,
};

/**
 * Returns the source of a module that exports `CODECS`.
 *
 * @param messages each has a `name` and `fields`. A field has a `name`, an `id`, a `type`, and a
 *   `label` of `optional`, `repeated` or `implicit`.
 */
export function emitCodecs(messages) {
  const rows = messages.map(
    ({ name }) => `  ${name}: { encode: encode${name}, decode: decode${name} },`,
  );
  const lines = [
    'import { type Codec, NO_BYTES, readMessage, toNumber } from "../wire.ts";',
    "",
    "export const CODECS: Record<string, Codec> = {",
    ...rows,
    "};",
    ...messages.flatMap((message) => ["", ...emitEncoder(message), "", ...emitDecoder(message)]),
  ];
  return `${lines.join("\n")}\n`;
}

function emitEncoder({ name, fields }) {
  return [
    `function encode${name}(message, writer) {`,
    ...fields.toSorted((a, b) => a.id - b.id).map((field) => `  ${emitWrite(field)};`),
    "  return writer;",
    "}",
  ];
}

function emitWrite(field) {
  const { name, type, label } = field;
  const scalar = SCALARS[type];
  const method = scalar?.write ?? type;
  const value = `message.${name}`;
  const write = (item) =>
    scalar === undefined
      ? `encode${type}(${item}, writer.uint32(${tagOf(field)}).fork()).ldelim()`
      : `writer.uint32(${tagOf(field)}).${method}(${item})`;

  if (isPacked(field)) {
    return `if (${value}?.length > 0) writer.uint32(${packedTagOf(field)}).${method}s(${value})`;
  }
  if (label === "repeated") {
    return `if (${value} != null) for (const item of ${value}) ${write("item")}`;
  }
  if (hasDefault(field)) {
    return `if (${value} != null && ${scalar.isSet(value)}) ${write(value)}`;
  }
  return `if (${value} != null) ${write(value)}`;
}

/** A decoder takes a `message` to merge into, because a message field may occur several times. */
function emitDecoder({ name, fields }) {
  const defaults = fields
    .filter((field) => field.label === "repeated" || hasDefault(field))
    .map((field) => `${field.name}: ${hasDefault(field) ? SCALARS[field.type].zero : "[]"}`);

  return [
    `function decode${name}(reader, depth, message = { ${defaults.join(", ")} }) {`,
    "  while (reader.pos < reader.len) {",
    "    const tag = reader.tag();",
    "    switch (tag) {",
    ...fields.flatMap(emitReads).map((read) => `      ${read}; break;`),
    "      default: reader.skipType(tag & 7, depth, tag >>> 3);",
    "    }",
    "  }",
    "  return message;",
    "}",
  ];
}

function emitReads(field) {
  const { name, type, label } = field;
  const scalar = SCALARS[type];
  const method = scalar?.read ?? type;
  const target = `message.${name}`;
  const convert = (item) => (type === "uint64" ? `toNumber(${item})` : item);
  const read = (previous) =>
    scalar === undefined
      ? `readMessage(reader, decode${type}, depth, ${previous})`
      : convert(`reader.${method}()`);

  if (label !== "repeated") {
    return [`case ${tagOf(field)}: ${target} = ${read(target)}`];
  }

  // Accept numbers both packed and one by one, as protobuf requires of a parser.
  const readOne = `case ${tagOf(field)}: ${target}.push(${read("undefined")})`;
  const readAll = `for (const item of reader.${method}s()) ${target}.push(${convert("item")})`;
  return isPacked(field) ? [readOne, `case ${packedTagOf(field)}: ${readAll}`] : [readOne];
}

function hasDefault({ type, label }) {
  return label === "implicit" && type in SCALARS;
}

function isPacked(field) {
  return field.label === "repeated" && tagOf(field) !== packedTagOf(field);
}

function tagOf({ id, type }) {
  return (id << 3) | (SCALARS[type]?.wireType ?? WIRE_TYPES.lengthDelimited);
}

function packedTagOf({ id }) {
  return (id << 3) | WIRE_TYPES.lengthDelimited;
}
