// Scripts whose replies show the results and the errors of `cjson`.
import * as fc from "fast-check";
import type { Command } from "./_test_connection.ts";

const ENCODED = [
  ...["", "1, 2", "nil", "cjson.null", "true", "false", "type", "{ type }", "{ [true] = 1 }"],
  ...["0", "-0.5", "1/3", "1e14", "1e15", "2^53", "1700000000123", "1e-7", "1/0", "0/0"],
  ...["-tonumber('0')", "0.001", "0.0001", "0.00001", "1e21", "5e-324", "99999999999999.5"],
  ...["100000000000005", "100000000000015", "1.00000000000005", "1234567890123.25"],
  ...[
    "{}",
    "{ {} }",
    "{ 1, nil, 3 }",
    "{ [10] = 1 }",
    "{ [11] = 1 }",
    "{ 1, 2, 3, 4, 5, [12] = 1 }",
  ],
  ...["1.7e9", "2^31 - 1", "2^31", "2^32 + 1", "1700000000123", "2^53", "1e300", "1/0"].flatMap(
    (key) => [`{ [${key}] = 1 }`, `{ [-(${key})] = 1 }`, `{ [${key} + 0.5] = 1 }`],
  ),
  ...["[1700000000124] = 2", "'a', 'b'", "a = 2", "[0] = 2", "[-1] = 2", "[1.5] = 2"].map(
    (other) => `{ [1700000000123] = 1, ${other} }`,
  ),
  ...["{ [0] = 1 }", "{ [1.5] = 1 }", "{ [-1] = 1 }", "{ 1, a = 2 }", "{ ['a/\\n'] = cjson.null }"],
  ...[
    "{ id = 1, name = 'a', tags = { 'b' }, done = false }",
    "bytes()",
    "nest(1000)",
    "nest(1001)",
  ],
  "setmetatable({ 1, nil, 3 }, { __index = function() return 2 end })",
];

const DECODED = [
  ...[
    "",
    "nil",
    "{}",
    "12.5",
    "'1', '2'",
    "''",
    "'1\\0'",
    "'0x'",
    "'[0x1.8p1, 0x.8, 0xg]'",
    "'[1,]'",
    `'{"a":1,}'`,
    `'{"2":1,"1":2,"b":3,"a":4,"b":5,"__proto__":6}'`,
    // This has 400 kB, so the encoder writes it in several chunks.
    `'[' .. ('{"id":1,"tags":["a/b",2.5]},'):rep(15e3) .. '0]'`,
    "'[]\\0x'",
    "cjson.encode(bytes())",
  ],
  ...["('['):rep(1000) .. (']'):rep(1000)", "('['):rep(1001)", `('{"a":'):rep(1001)`],
];

/** Each has its own instance, because Redis would keep a setting for later scripts. */
const CONFIGURED = [
  "json.encode_sparse_array(true) return json.encode({ [20] = 1 })",
  "json.encode_sparse_array(nil, 0) return json.encode({ [20] = 1 })",
  "json.encode_sparse_array(nil, 0) return json.encode({ [1700000000123] = 1 })",
  "return { json.encode_sparse_array('on', 3) }",
  "json.encode_max_depth(1) return json.encode({ {} })",
  "json.decode_max_depth(1) return json.decode('[[]]')",
  "json.encode_number_precision(3) return json.encode(1/3)",
  "json.encode_number_precision(1) return json.encode({ 0.25, 2.5, 3.5, 9.5, 25, 0.15 })",
  "json.encode_number_precision(15)",
  "json.decode_max_depth(1e6) json.decode(('['):rep(2000))",
  "json.encode_keep_buffer('maybe')",
  "json.encode_invalid_numbers(true) return json.encode({ 1/0, -1/0, 0/0 })",
  "json.encode_invalid_numbers('null') return json.encode({ 1/0 })",
  ...["01", "-inf", "nan", "+1", "0x1", "-0.5"].map(
    (text) => `json.decode_invalid_numbers(false) return json.encode(json.decode('${text}'))`,
  ),
];

const HELPERS = `
  local json = cjson.new()
  local function nest(depth) local t = 1 for _ = 1, depth do t = { t } end return t end
  local function bytes() local s = '' for i = 0, 255 do s = s .. string.char(i) end return s end
`;

export const CJSON_COMMANDS: Command[] = [
  ...ENCODED.map((value) => `return cjson.encode(${value})`),
  ...DECODED.map((text) => `return cjson.encode(cjson.decode(${text}))`),
  ...CONFIGURED,
  "return { type(cjson.null), cjson.decode('null') == cjson.null, cjson.null, cjson._VERSION }",
  "return cjson.decode('[1, null, false, 2.5, \"a\", []]')",
  "return { pcall(cjson.decode, '{') }",
].map((source) => ["EVAL", HELPERS + source, "0"]);

const PIECES = [
  ...'{}[]:,"\\ \t\n\f\0\xff-+.exu019',
  ...["true", "false", "null", "nul", "inf", "Infinity", "NaN", "0x1f", "1e999", "1.5E-3", '"a"'],
  ...["\\n", "\\/", "\\u0000", "\\u00e9", "\\u07FF", "\\u0800", "\\ud83d", "\\ude00", "\\u12"],
];
const noise = fc.array(fc.constantFrom(...PIECES), { maxLength: 5 }).map((each) => each.join(""));
const document = fc.json({ maxDepth: 3 });
const text = fc.oneof(
  noise,
  noise.map((content) => `"${content}"`),
  document,
  fc
    .tuple(document, fc.nat(30), noise)
    .map(([json, at, inserted]) => json.slice(0, at) + inserted + json.slice(at)),
);

// The order of an object's members is not defined, so they are sorted.
const DESCRIBE_DECODED = `
  local function describe(value)
    if type(value) == 'number' then return value ~= value and 'nan' or ('%.17g'):format(value) end
    if type(value) ~= 'table' then return cjson.encode(value) end
    local parts = {}
    for key, member in pairs(value) do parts[#parts + 1] = describe(key) .. describe(member) end
    table.sort(parts)
    return '{' .. table.concat(parts, ',') .. '}'
  end
  return describe(cjson.decode(ARGV[1]))
`;

/** Decodes texts that are JSON, or nearly so. */
export const cjsonDecoding: fc.Arbitrary<Command[]> = fc.array(
  text.map((each): Command => ["EVAL", DESCRIBE_DECODED, "0", each]),
  { minLength: 20, maxLength: 20 },
);
