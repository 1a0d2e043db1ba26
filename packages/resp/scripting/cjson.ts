// The `cjson` library of Redis, with its results and its error messages
// (https://www.kyne.com.au/~mark/software/lua-cjson-manual.html). It is written in Lua, so that the
// engine's limits apply to it, and because `JSON` would change bytes that are not UTF-8.
import { LUA_GLOBALSINDEX, LUA_MULTRET, type LuaApi } from "wasmoon-lua5.1";

/** The value of `lua_upvalueindex(1)`, which is a macro. */
const FIRST_UPVALUE = LUA_GLOBALSINDEX - 1;

/** Defines the global `cjson` in a state that has the base, table, string and math libraries. */
export function loadCjson(
  lua: LuaApi,
  state: number,
  toCFunction: (callback: () => number) => number,
): void {
  const callUpvalue = toCFunction(() => {
    lua.lua_pushvalue(state, FIRST_UPVALUE);
    lua.lua_insert(state, 1);
    lua.lua_call(state, lua.lua_gettop(state) - 1, LUA_MULTRET);
    return lua.lua_gettop(state);
  });
  const asCFunction = toCFunction(() => {
    lua.lua_pushcclosure(state, callUpvalue, 1);
    return 1;
  });

  lua.luaL_loadbuffer(state, SOURCE, SOURCE.length, "=cjson");
  lua.lua_pushlightuserdata(state, 0);
  lua.lua_pushcfunction(state, asCFunction);
  lua.lua_call(state, 2, 0);
}

const SOURCE = String.raw`
local null, asCFunction = ...
local error, ipairs, next, pcall, rawget, select = error, ipairs, next, pcall, rawget, select
local tonumber, tostring, type, unpack = tonumber, tostring, type, unpack
local byte, char, find, format = string.byte, string.char, string.find, string.format
local gsub, lower, match, sub = string.gsub, string.lower, string.match, string.sub
local concat, floor = table.concat, math.floor

local function fail(...)
  error(format(...), 0)
end

local UNESCAPED = {
  ['"'] = '"', ["\\"] = "\\", ["/"] = "/", b = "\b", f = "\f", n = "\n", r = "\r", t = "\t",
}
local ESCAPED = { ["\127"] = "\\u007f" }
for code = 0, 31 do
  ESCAPED[char(code)] = format("\\u%04x", code)
end
for letter, character in next, UNESCAPED do
  ESCAPED[character] = "\\" .. letter
end

local function encodeNumber(number, settings)
  if number - number == 0 then
    return format("%." .. settings.encode_number_precision[1] .. "g", number)
  end
  local allowed = settings.encode_invalid_numbers[1]
  if not allowed then
    fail("Cannot serialise number: must not be NaN or Inf")
  end
  return allowed == "null" and "null" or number ~= number and "nan" or tostring(number)
end

-- Returns 0 for a table that is encoded as an object, as an empty one is.
local function arrayLength(value, settings)
  local length, count = 0, 0
  for key in next, value do
    if type(key) ~= "number" or key < 1 or key % 1 ~= 0 then
      return 0
    end
    length, count = key > length and key or length, count + 1
  end

  local converts, ratio, safeLength = unpack(settings.encode_sparse_array)
  if ratio > 0 and length > count * ratio and length > safeLength then
    return converts and 0 or fail("Cannot serialise table: excessively sparse array")
  end
  return length
end

local function encode(value, settings, depth)
  local kind = type(value)
  if kind == "string" then
    return '"' .. gsub(value, '[%c"\\/]', ESCAPED) .. '"'
  elseif kind == "number" then
    return encodeNumber(value, settings)
  elseif kind == "boolean" then
    return tostring(value)
  elseif value == nil or value == null then
    return "null"
  elseif kind ~= "table" then
    fail("Cannot serialise %s: type not supported", kind)
  elseif depth > settings.encode_max_depth[1] then
    fail("Cannot serialise, excessive nesting (%d)", depth)
  end

  local parts, length = {}, arrayLength(value, settings)
  if length > 0 then
    for index = 1, length do
      parts[index] = encode(rawget(value, index), settings, depth + 1)
    end
    return "[" .. concat(parts, ",") .. "]"
  end

  for key, member in next, value do
    if type(key) ~= "number" and type(key) ~= "string" then
      fail("Cannot serialise %s: table key must be a number or string", type(key))
    end
    local name = type(key) == "number" and encodeNumber(key, settings) or key
    parts[#parts + 1] = '"' .. gsub(name, '[%c"\\/]', ESCAPED) .. '":' .. encode(member, settings, depth + 1)
  end
  return "{" .. concat(parts, ",") .. "}"
end

local function toUtf8(code)
  if code < 0x80 then
    return char(code)
  end
  local tail, room = "", 0x40
  repeat
    tail, code, room = char(0x80 + code % 0x40) .. tail, floor(code / 0x40), room / 2
  until code < room
  return char(0x100 - 2 * room + code) .. tail
end

-- Returns the character of the \u escape at a position, and the position after it.
local function readUnicodeEscape(text, at)
  local high, low = match(text, "^\\u([dD][89abAB]%x%x)\\u([dD][c-fC-F]%x%x)", at)
  if high then
    return toUtf8(0x10000 + tonumber(high, 16) % 0x400 * 0x400 + tonumber(low, 16) % 0x400), at + 12
  end
  local code = tonumber(match(text, "^\\u(%x%x%x%x)", at) or "", 16)
  if code and (code < 0xD800 or code > 0xDFFF) then
    return toUtf8(code), at + 6
  end
end

-- Each reader of a token returns its name, its position, the position after it, and its value. The
-- name of a malformed token says what is wrong with it.
local function readString(text, start)
  local at, parts = start + 1, nil
  while true do
    local plain, stop = match(text, '^([^"\\%z]*)()', at)
    local character = sub(text, stop, stop)
    if character == '"' then
      return "T_STRING", start, stop + 1, parts and concat(parts) .. plain or plain
    elseif character ~= "\\" then
      return "unexpected end of string", stop
    end

    local letter = sub(text, stop + 1, stop + 1)
    character, at = UNESCAPED[letter], stop + 2
    if letter == "u" then
      character, at = readUnicodeEscape(text, stop)
    end
    if not character then
      return letter == "u" and "invalid unicode escape code" or "invalid escape code", stop
    end
    parts = parts or {}
    parts[#parts + 1] = plain .. character
  end
end

local PUNCTUATION = {
  ["{"] = "T_OBJ_BEGIN", ["}"] = "T_OBJ_END", ["["] = "T_ARR_BEGIN", ["]"] = "T_ARR_END",
  [":"] = "T_COLON", [","] = "T_COMMA", [""] = "T_END", ["\0"] = "T_END",
}
local LITERALS = {
  t = { "true", "T_BOOLEAN", true }, f = { "false", "T_BOOLEAN", false }, n = { "null", "T_NULL", null },
}

local function readNumber(text, start, settings)
  local word = match(text, "^[%w.+-]*", start)
  local isPlain = find(word, "^[%d-]")
  if not (isPlain and settings.decode_invalid_numbers[1]) then
    local name = lower(match(word, "^-?(.?.?.?)"))
    local isExtension = name == "inf" or name == "nan" or find(word, "^+") or find(name, "^0[%dx]")
    if isExtension and not settings.decode_invalid_numbers[1] or not (isExtension or isPlain) then
      return isPlain and "invalid number" or "invalid token", start
    end
  end

  -- Like C's strtod, take the longest start of the word that is a number. "0x" is none.
  for length = #word, 1, -1 do
    local number = tonumber(sub(word, 1, length))
    if number and lower(sub(word, length, length)) ~= "x" then
      return "T_NUMBER", start, start + length, number
    end
  end
  return "invalid number", start
end

local function readToken(text, at, settings)
  local start, character = match(text, "^[ \t\r\n]*()(.?)", at)
  local literal = LITERALS[character]
  if PUNCTUATION[character] then
    return PUNCTUATION[character], start, start + 1
  elseif character == '"' then
    return readString(text, start)
  elseif literal and sub(text, start, start + #literal[1] - 1) == literal[1] then
    return literal[2], start, start + #literal[1], literal[3]
  end
  return readNumber(text, start, settings)
end

local function decode(text, settings)
  local token, start, after, value = nil, nil, 1, nil
  local function advance()
    token, start, after, value = readToken(text, after, settings)
  end
  local function expect(isFound, expected)
    if not isFound then
      fail("Expected %s but found %s at character %d", expected, token, start)
    end
    advance()
  end

  local function parse(depth)
    local isObject = token == "T_OBJ_BEGIN"
    if not isObject and token ~= "T_ARR_BEGIN" then
      local scalar = value
      expect(scalar ~= nil, "value")
      return scalar
    elseif depth > settings.decode_max_depth[1] then
      fail("Found too many nested data structures (%d) at character %d", depth, start)
    end

    local result, count, closing = {}, 0, isObject and "T_OBJ_END" or "T_ARR_END"
    advance()
    while token ~= closing do
      if count > 0 then
        expect(token == "T_COMMA", isObject and "comma or object end" or "comma or array end")
      end
      count = count + 1
      local key = count
      if isObject then
        key = value
        expect(token == "T_STRING", "object key string")
        expect(token == "T_COLON", "colon")
      end
      result[key] = parse(depth + 1)
    end
    advance()
    return result
  end

  if #text >= 2 and (byte(text, 1) == 0 or byte(text, 2) == 0) then
    fail("JSON parser does not support UTF-16 or UTF-32")
  end
  advance()
  local result = parse(1)
  expect(token == "T_END", "the end")
  return result
end

-- The arguments of each function that changes a setting: an integer has a range, and a switch not.
local MAX_INTEGER = 2^31 - 1
local SETTINGS = {
  encode_sparse_array = { { false }, { 2, 0, MAX_INTEGER }, { 10, 0, MAX_INTEGER } },
  encode_max_depth = { { 1000, 1, MAX_INTEGER } },
  decode_max_depth = { { 1000, 1, MAX_INTEGER } },
  encode_number_precision = { { 14, 1, 14 } },
  encode_keep_buffer = { { true } },
  encode_invalid_numbers = { { false } },
  decode_invalid_numbers = { { true } },
}
local SWITCH = { [true] = true, [false] = false, on = true, off = false }

local function toSetting(name, index, argument)
  local _, least, most = unpack(SETTINGS[name][index])
  if least then
    local number = floor(tonumber(argument) or -1)
    return number >= least and number <= most and number
      or fail("bad argument #1 to '%s' (expected integer between %d and %d)", name, least, most)
  elseif argument == "null" and name == "encode_invalid_numbers" then
    return argument
  elseif SWITCH[argument] == nil then
    fail("bad argument #%d to '%s' (invalid option '%s')", index, name, tostring(argument))
  end
  return SWITCH[argument]
end

-- An error names the line of the caller. A tail call of a Lua function would have forgotten that.
local function export(action)
  return asCFunction(function(...)
    local results = { pcall(action, ...) }
    if not results[1] then
      error(results[2], 3)
    end
    return unpack(results, 2)
  end)
end

local function onlyArgument(name, ...)
  if select("#", ...) ~= 1 then
    fail("bad argument #1 to '%s' (expected 1 argument)", name)
  end
  return (...)
end

local function new()
  local library = { null = null, new = new, _NAME = "cjson", _VERSION = "2.1.0" }
  local settings = {}

  for name, parameters in next, SETTINGS do
    local values = {}
    for index, parameter in ipairs(parameters) do
      values[index] = parameter[1]
    end
    settings[name] = values
    library[name] = export(function(...)
      for index = 1, #values do
        local argument = select(index, ...)
        if argument ~= nil then
          values[index] = toSetting(name, index, argument)
        end
      end
      return unpack(values)
    end)
  end

  library.encode = export(function(...)
    return encode(onlyArgument("encode", ...), settings, 1)
  end)
  library.decode = export(function(...)
    local text = onlyArgument("decode", ...)
    if type(text) ~= "string" and type(text) ~= "number" then
      fail("bad argument #1 to 'decode' (string expected, got %s)", type(text))
    end
    return decode(tostring(text), settings)
  end)
  return library
end

cjson = new()
`;
