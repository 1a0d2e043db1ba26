/**
 * Turns a state with the base, table, string, math and debug libraries into the environment of a
 * script (https://redis.io/docs/latest/develop/programmability/lua-api/).
 *
 * It takes the host's `redis.call`, `redis.pcall` and `redis.sha1hex`. It returns a function that
 * runs a script, and one that formats a number as the argument of a command.
 */
export const PRELUDE: string = String.raw`
local call, protectedCall, sha1hex = ...
local error, pcall, rawget, rawset, select = error, pcall, rawget, rawset, select
local tonumber, tostring, type, unpack, xpcall = tonumber, tostring, type, unpack, xpcall
local find, format, gsub, rep, sub = string.find, string.format, string.gsub, string.rep, string.sub
local abs, floor, max, min = math.abs, math.floor, math.max, math.min
local getinfo = debug.getinfo

-- These load code, print, run code after a script has ended, or are not deterministic.
for name in string.gmatch([[
  collectgarbage coroutine debug dofile gcinfo getfenv load loadfile loadstring newproxy print setfenv
]], "%a+") do
  _G[name] = nil
end
string.dump = nil

-- Calling a feature's name as a command tells the host that the script needs something that dnd
-- lacks. If the script then fails, the host discards its writes and logs the feature.
local reportUnsupported = protectedCall
local MISSING_GLOBALS = {
  bit = true, cmsgpack = true, coroutine = true, loadstring = true, struct = true,
}

function math.random()
  reportUnsupported("math.random")
  error("math.random is not supported, because a script may run twice", 2)
end
math.randomseed = math.random

-- The original computes the number of results in 32 bits, and overruns its stack if that wraps.
function _G.unpack(list, first, last)
  local from, to = tonumber(first or 1), tonumber(last or 1)
  if from and to and not (abs(from) < 2^30 and abs(to) < 2^30) then
    error("too many results to unpack", 2)
  end
  return unpack(list, first, last)
end

-- A position that does not fit into 32 bits would turn negative.
local function clamp(position)
  return type(position) == "number" and max(-2^30, min(2^30, position)) or position
end

function string.sub(text, first, last)
  return sub(text, clamp(first), clamp(last))
end

-- In WebAssembly, C's long has 32 bits, which is too few for a time in milliseconds.
local function digitsOf(number, conversion)
  local whole = floor(abs(number))
  if conversion == "d" or conversion == "i" then
    return format("%.0f", whole)
  end
  local base = ({ o = 8, u = 10 })[conversion] or 16
  local high, low = floor(whole / 2^32) % 2^32, whole % 2^32
  if number <= -1 then
    high, low = (-high - (low > 0 and 1 or 0)) % 2^32, -low % 2^32
  end
  local digits = ""
  repeat
    low = high % base * 2^32 + low
    digits = format(conversion == "X" and "%X" or "%x", low % base) .. digits
    high, low = floor(high / base), floor(low / base)
  until high + low == 0
  return digits
end

function string.format(pattern, ...)
  local arguments, index = { ... }, 0
  pattern = gsub(pattern, "%%([-+ #0]*)(%d*)(%.?)(%d*)(.)", function(flags, width, dot, precision, conversion)
    index = index + (conversion == "%" and 0 or 1)
    local number = find("diouxX", conversion, 1, true) and tonumber(arguments[index] or "")
    if not (number and (number < 0 or number >= 2^31) and abs(number) < 2^63) then
      return nil
    end

    local sign = ""
    if conversion == "d" or conversion == "i" then
      sign = number <= -1 and "-" or find(flags, "+", 1, true) and "+" or find(flags, " ") and " " or ""
    end
    local isLeftAligned = find(flags, "-", 1, true)
    local isZeroPadded = find(flags, "0") and dot == "" and not isLeftAligned
    local digits = digitsOf(number, conversion)
    local length = isZeroPadded and (tonumber(width) or 0) - #sign or tonumber(precision) or 0
    arguments[index] = sign .. rep("0", max(0, length - #digits)) .. digits
    return (isLeftAligned and "%-" or "%") .. width .. "s"
  end)
  return format(pattern, unpack(arguments, 1, select("#", ...)))
end

function _G.tonumber(value, base)
  local number = tonumber(value, base)
  if base and number == 2^32 - 1 then
    number = 0
    gsub(gsub(value, "^%s*0[xX]", ""), "%w", function(digit)
      number = number * base + tonumber(digit, base)
    end)
  end
  return number
end

local function messageOf(failure)
  local message = type(failure) == "table" and rawget(failure, "err")
  return type(message) == "string" and message
end

-- As in Redis 7, a script that catches the error of a command gets its text instead of a table.
local function withErrorAsText(succeeded, ...)
  if not succeeded then
    return false, messageOf((...)) or (...)
  end
  return true, ...
end

function _G.pcall(...)
  return withErrorAsText(pcall(...))
end

local INVALID_ARGUMENTS = "ERR wrong number or type of arguments"
local function ignore() end

redis = {
  call = call,
  pcall = protectedCall,
  sha1hex = sha1hex,
  status_reply = function(text)
    return type(text) == "string" and { ok = text } or { err = INVALID_ARGUMENTS }
  end,
  error_reply = function(text)
    if type(text) ~= "string" then
      return { err = INVALID_ARGUMENTS }
    end
    text = gsub(text, "^%-", "")
    return { err = find(text, " ") and text or "ERR " .. text }
  end,
  setresp = function(version)
    if version ~= 2 then
      reportUnsupported("redis.setresp")
      error({ err = "ERR a script can only use RESP2" })
    end
  end,
  -- A script may run twice, so it must not log. Its effect is always replicated.
  log = ignore,
  set_repl = ignore,
  replicate_commands = function() return true end,
  REDIS_VERSION = "7.2.0", REDIS_VERSION_NUM = 0x070200,
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
}

setmetatable(_G, {
  __index = function(_, name)
    if MISSING_GLOBALS[name] then
      reportUnsupported(name)
    end
    error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
  end,
  __newindex = function()
    error("Attempt to modify a readonly table", 2)
  end,
})

local function currentLine()
  for level = 2, 20 do
    local frame = getinfo(level, "Sl")
    if frame and frame.source == "@user_script" then
      return frame.currentline
    end
  end
  return "?"
end

local function run(script, sha, keys, arguments)
  rawset(_G, "KEYS", keys)
  rawset(_G, "ARGV", arguments)

  -- This remains if the stack has no room left for the handler.
  local message = "ERR stack overflow"
  local succeeded, result = xpcall(script, function(failure)
    local place = "user_script:" .. currentLine()
    local text = messageOf(failure) or "ERR " .. gsub(tostring(failure), "^prelude:%d+", place)
    message = text .. " script: " .. sha .. ", on @" .. place .. "."
  end)
  if succeeded then
    return result
  end
  return { err = message }
end

return run, function(number) return format("%.17g", number) end
`;
