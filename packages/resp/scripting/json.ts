// Converts between JSON and the values on Lua's stack, as lua_cjson.c does. Strings have one
// character for each byte, so bytes that are not UTF-8 stay as they are.
//
// `JSON.parse` cannot do the decoding: cjson also accepts `0x1f`, `NaN` and raw control characters,
// its errors name a token and a position, and an object would reorder its numeric keys.
import { LuaType } from "wasmoon-lua5.1";
import { formatDouble } from "../collections/scores.ts";
import { toText } from "../reply.ts";
import { type LuaHeap, MAX_HEAP_BYTES } from "./heap.ts";

/** The exports of the WebAssembly module, which cost a fraction of the library's wrappers. */
export interface LuaExports {
  _lua_checkstack(state: number, slots: number): number;
  _lua_createtable(state: number, items: number, fields: number): void;
  _lua_error(state: number): never;
  _lua_next(state: number, index: number): number;
  _lua_objlen(state: number, index: number): number;
  _lua_pushboolean(state: number, value: number): void;
  _lua_pushlightuserdata(state: number, pointer: number): void;
  _lua_pushlstring(state: number, pointer: number, length: number): void;
  _lua_pushnil(state: number): void;
  _lua_pushnumber(state: number, value: number): void;
  _lua_rawgeti(state: number, index: number, key: number): void;
  _lua_rawset(state: number, index: number): void;
  _lua_rawseti(state: number, index: number, key: number): void;
  _lua_settop(state: number, index: number): void;
  _lua_toboolean(state: number, index: number): number;
  _lua_tolstring(state: number, index: number, lengthPointer: 0): number;
  _lua_tonumber(state: number, index: number): number;
  _lua_type(state: number, index: number): LuaType;
}

/** What the conversions need of the engine. */
export interface LuaStack {
  lua: LuaExports;
  state: number;
  heap: LuaHeap;
  push: (bytes: Uint8Array | string) => void;
  failForMemory: () => void;
}

interface EncodeSettings {
  maxDepth: number;
  precision: number;
  /** Whether infinities and NaN are written, or `null` in their place. */
  invalidNumbers: boolean | "null";
  /** An array is too sparse if it exceeds `safeLength`, and `ratio` times its number of items. */
  sparse: { becomesObject: boolean; ratio: number; safeLength: number };
}

/** A string that is built from many parts takes far more memory than its bytes. */
const CHUNK_BYTES = 64 * 1024;

const NEEDS_ESCAPE = /["\\/]|[^ -~\x80-\xff]/;

/** Redis keeps an index in a C `int`. A larger key, such as a time in ms, makes an object. */
const MAX_ARRAY_INDEX = 2 ** 31 - 1;

/** A table, one of its keys and that key's value. */
const SLOTS_PER_LEVEL = 3;

/** Pushes the JSON of the first argument. */
export function encodeJson(stack: LuaStack, settings: EncodeSettings): void {
  const { lua, state } = stack;
  const chunks: Buffer[] = [];
  let chunkBytes = 0;
  let text = "";

  const pop = (count: number) => lua._lua_settop(state, -count - 1);
  const refuse = (type: LuaType, reason: string) =>
    fail(stack, `Cannot serialise ${nameOf(type)}: ${reason}`);

  function append(part: string): void {
    text += part;
    if (text.length < CHUNK_BYTES) {
      return;
    }
    // A small table can refer to one string many times, so its JSON can far exceed Lua's heap.
    chunkBytes += text.length;
    if (chunkBytes > MAX_HEAP_BYTES) {
      stack.failForMemory();
    }
    chunks.push(Buffer.from(text, "latin1"));
    text = "";
  }

  function stringAt(index: number): string {
    const string = readString(stack, index);
    return NEEDS_ESCAPE.test(string)
      ? JSON.stringify(string).replaceAll("/", "\\/").replaceAll("\x7f", "\\u007f")
      : `"${string}"`;
  }

  function numberAt(index: number): string {
    const number = lua._lua_tonumber(state, index);
    if (Number.isFinite(number) || settings.invalidNumbers === true) {
      return Number.isNaN(number) ? "nan" : formatDouble(number, settings.precision);
    }
    return settings.invalidNumbers || refuse(LuaType.Number, "must not be NaN or Inf");
  }

  /** Returns 0 for a table that is encoded as an object, as an empty one is. */
  function arrayLength(): number {
    let [length, count] = [0, 0];
    for (lua._lua_pushnil(state); lua._lua_next(state, -2) !== 0; pop(1)) {
      const key = lua._lua_type(state, -2) === LuaType.Number ? lua._lua_tonumber(state, -2) : 0;
      if (key < 1 || key > MAX_ARRAY_INDEX || !Number.isInteger(key)) {
        pop(2);
        return 0;
      }
      length = Math.max(length, key);
      count++;
    }

    const { becomesObject, ratio, safeLength } = settings.sparse;
    if (ratio > 0 && length > count * ratio && length > safeLength) {
      return becomesObject ? 0 : refuse(LuaType.Table, "excessively sparse array");
    }
    return length;
  }

  function appendTable(depth: number): void {
    if (depth > settings.maxDepth || lua._lua_checkstack(state, SLOTS_PER_LEVEL) === 0) {
      fail(stack, `Cannot serialise, excessive nesting (${depth})`);
    }

    const length = arrayLength();
    if (length > 0) {
      for (let index = 1; index <= length; index++) {
        append(index === 1 ? "[" : ",");
        lua._lua_rawgeti(state, -1, index);
        appendValue(depth + 1);
        pop(1);
      }
      return append("]");
    }

    let separator = "";
    append("{");
    for (lua._lua_pushnil(state); lua._lua_next(state, -2) !== 0; pop(1)) {
      const type = lua._lua_type(state, -2);
      if (type !== LuaType.String && type !== LuaType.Number) {
        refuse(type, "table key must be a number or string");
      }
      append(`${separator}${type === LuaType.String ? stringAt(-2) : `"${numberAt(-2)}"`}:`);
      appendValue(depth + 1);
      separator = ",";
    }
    append("}");
  }

  /** Appends the value on top of the stack. It calls no metamethod. */
  function appendValue(depth: number): void {
    const type = lua._lua_type(state, -1);
    switch (type) {
      case LuaType.String:
        return append(stringAt(-1));
      case LuaType.Number:
        return append(numberAt(-1));
      case LuaType.Boolean:
        return append(String(lua._lua_toboolean(state, -1) !== 0));
      case LuaType.Table:
        return appendTable(depth);
      // A script can reach no light userdata other than `cjson.null`.
      case LuaType.LightUserdata:
      case LuaType.Nil:
        return append("null");
      default:
        refuse(type, "type not supported");
    }
  }

  lua._lua_settop(state, 1);
  appendValue(1);
  stack.push(Buffer.concat([...chunks, Buffer.from(text, "latin1")]));
}

const PUNCTUATION: Record<string, string> = {
  "{": "T_OBJ_BEGIN",
  "}": "T_OBJ_END",
  "[": "T_ARR_BEGIN",
  "]": "T_ARR_END",
  ":": "T_COLON",
  ",": "T_COMMA",
  "\0": "T_END",
};
const SCALARS = ["T_STRING", "T_NUMBER", "T_BOOLEAN", "T_NULL"];

const PLAIN_TEXT = /[^"\\\0]*/y;
/** A surrogate is valid only as part of a pair. */
const ESCAPE =
  /\\(?:["\\/bfnrt]|u[dD][89abAB][\da-fA-F]{2}\\u[dD][c-fC-F][\da-fA-F]{2}|u(?![dD][89a-fA-F])[\da-fA-F]{4})/y;
const DECIMAL = /[+-]?(?!0x\.?[\da-f])(?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?/iy;
/** The other forms that C's `strtod` reads. */
const NOT_DECIMAL =
  /[+-]?(?:0x(?=\.?[\da-f])[\da-f]*\.?[\da-f]*(?:p[+-]?\d+)?|inf(?:inity)?|nan)/iy;
/** The start of a number that JSON does not have. */
const INVALID_NUMBER = /\+|-?(?:0[\dx]|inf|nan)/iy;

/** Pushes the value that the first argument has as JSON. */
export function decodeJson(
  stack: LuaStack,
  settings: { maxDepth: number; invalidNumbers: boolean },
): void {
  const { lua, state } = stack;
  // As in C, a NUL byte ends the text.
  const text = `${readString(stack, 1)}\0`;
  const pointer = lua._lua_tolstring(state, 1, 0);
  /** Where the latest token starts, or where it is malformed. */
  let start = 0;
  let end = 0;

  /** Moves `end` past a match that starts there. */
  function skip(pattern: RegExp): boolean {
    pattern.lastIndex = end;
    const isMatch = pattern.test(text);
    end = isMatch ? pattern.lastIndex : end;
    return isMatch;
  }

  function pushString(): string {
    end++;
    let unescaped = "";
    let plainStart = end;
    while (skip(PLAIN_TEXT) && text[end] !== '"') {
      const escapeStart = end;
      if (!skip(ESCAPE)) {
        start = end;
        const kind = text[end + 1] === "u" ? "unicode escape" : "escape";
        return text[end] === "\0" ? "unexpected end of string" : `invalid ${kind} code`;
      }
      unescaped += text.slice(plainStart, escapeStart) + toUtf8(text.slice(escapeStart, end));
      plainStart = end;
    }

    if (unescaped === "") {
      lua._lua_pushlstring(state, pointer + plainStart, end - plainStart);
    } else {
      stack.push(unescaped + text.slice(plainStart, end));
    }
    end++;
    return "T_STRING";
  }

  function pushNumber(first: string): string {
    const isUsual = first === "-" || (first >= "0" && first <= "9");
    INVALID_NUMBER.lastIndex = start;
    if (INVALID_NUMBER.test(text) ? !settings.invalidNumbers : !isUsual) {
      return isUsual ? "invalid number" : "invalid token";
    }

    if (skip(DECIMAL)) {
      lua._lua_pushnumber(state, Number(text.slice(start, end)));
    } else if (skip(NOT_DECIMAL)) {
      lua._lua_pushlstring(state, pointer + start, end - start);
      const number = lua._lua_tonumber(state, -1);
      lua._lua_settop(state, -2);
      lua._lua_pushnumber(state, number);
    } else {
      return "invalid number";
    }
    return "T_NUMBER";
  }

  /** Returns the name of the next token, or what is wrong with it. It pushes a scalar's value. */
  function next(): string {
    let first = text.charAt(end);
    while (first === " " || first === "\n" || first === "\t" || first === "\r") {
      first = text.charAt(++end);
    }
    start = end;

    if (first === '"') {
      return pushString();
    }
    if (first === "n" && text.startsWith("null", start)) {
      end += "null".length;
      lua._lua_pushlightuserdata(state, 0);
      return "T_NULL";
    }
    const word = first === "t" ? "true" : "false";
    if (first === word[0] && text.startsWith(word, start)) {
      end += word.length;
      lua._lua_pushboolean(state, Number(word === "true"));
      return "T_BOOLEAN";
    }
    const punctuation = PUNCTUATION[first];
    end += punctuation === undefined ? 0 : 1;
    return punctuation ?? pushNumber(first);
  }

  function expect(token: string, wanted: string, description: string): void {
    if (token !== wanted) {
      fail(stack, `Expected ${description} but found ${token} at character ${start + 1}`);
    }
  }

  /** Reads the rest of the value that starts with a token, and leaves it on the stack. */
  function finishValue(first: string, depth: number): void {
    const isObject = first === "T_OBJ_BEGIN";
    if (SCALARS.includes(first)) {
      return;
    }
    expect(first, isObject ? "T_OBJ_BEGIN" : "T_ARR_BEGIN", "value");
    if (depth > settings.maxDepth || lua._lua_checkstack(state, SLOTS_PER_LEVEL) === 0) {
      fail(stack, `Found too many nested data structures (${depth}) at character ${end}`);
    }

    lua._lua_createtable(state, 0, 0);
    const closing = isObject ? "T_OBJ_END" : "T_ARR_END";
    for (let count = 1, token = next(); token !== closing; count++, token = next()) {
      if (count > 1) {
        expect(token, "T_COMMA", isObject ? "comma or object end" : "comma or array end");
        token = next();
      }
      if (isObject) {
        expect(token, "T_STRING", "object key string");
        expect(next(), "T_COLON", "colon");
        finishValue(next(), depth + 1);
        lua._lua_rawset(state, -3);
      } else {
        finishValue(token, depth + 1);
        lua._lua_rawseti(state, -2, count);
      }
    }
  }

  if (text.length > 2 && text.slice(0, 2).includes("\0")) {
    fail(stack, "JSON parser does not support UTF-16 or UTF-32");
  }
  finishValue(next(), 1);
  expect(next(), "T_END", "the end");
}

/** Returns the bytes that an escape sequence stands for. */
function toUtf8(escape: string): string {
  const character = JSON.parse(`"${escape}"`) as string;
  return character < "\x80" ? character : toText(Buffer.from(character));
}

function readString({ lua, state, heap }: LuaStack, index: number): string {
  const pointer = lua._lua_tolstring(state, index, 0);
  return heap.bytes.toString("latin1", pointer, pointer + lua._lua_objlen(state, index));
}

function nameOf(type: LuaType): string {
  return type === LuaType.LightUserdata ? "userdata" : LuaType[type].toLowerCase();
}

function fail({ lua, state, push }: LuaStack, message: string): never {
  push(message);
  return lua._lua_error(state);
}
