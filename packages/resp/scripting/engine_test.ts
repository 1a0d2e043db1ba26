// What a script cannot do. Its conversions are compared with redis-server in tools/e2e/redis.
import { mock } from "node:test";
import { expect } from "chai";
import { connect, MemoryHost, type Send } from "../_test_host.ts";
import { setTimeLimit } from "./_test_utils.ts";
import { LuaHeap } from "./heap.ts";

const STEPS = /^-ERR the script has exceeded its limit of \d+ steps/;
const TIME = /^-ERR the script has exceeded its time limit/;
const MEMORY = /^-ERR the script has exceeded its memory limit/;

const HOSTILE_SCRIPTS: Record<string, [source: string, error: RegExp]> = {
  "a loop": ["while true do end", STEPS],
  "a loop inside pcall": ["while true do pcall(function() while true do end end) end", STEPS],
  "a loop of commands": ["while true do redis.call('get', KEYS[1]) end", STEPS],
  "a loop in an error's text": [
    "error(setmetatable({}, { __tostring = function() while true do end end }))",
    STEPS,
  ],
  "a backtracking pattern": ["string.find(('a'):rep(5000), ('a*'):rep(20) .. 'b')", TIME],
  "a recursing pattern": ["string.find(('a'):rep(3e5), ('a?'):rep(3e5))", MEMORY],
  "a growing string": ["local s = 'x' while true do s = s .. s end", MEMORY],
  "a memory error that is caught": ["pcall(string.rep, ('x'):rep(1e6), 1e3) return 1", MEMORY],
  "many small tables": ["local t while true do t = { t } end", MEMORY],
  "exponential JSON": [
    "local t = ('x'):rep(1e4) for _ = 1, 50 do t = { t, t } end pcall(cjson.encode, t)",
    MEMORY,
  ],
  "JSON with many tables": ["pcall(cjson.decode, '[' .. ('[[[1]]],'):rep(2e5))", MEMORY],
  "a cyclic reply": ["local t = {} t[1] = t return t", MEMORY],
  "an exponential reply": ["local t = {} for _ = 1, 50 do t = { t, t } end return t", MEMORY],
  "a reply that repeats a string": [
    "local s, t = ('x'):rep(1e6), {} for i = 1, 1e3 do t[i] = s end return t",
    MEMORY,
  ],
  "a command that repeats a string": [
    "local s, t = ('x'):rep(1e6), {} for i = 1, 1e3 do t[i] = s end redis.pcall(unpack(t))",
    MEMORY,
  ],
};

describe("The Lua engine", () => {
  let host: MemoryHost;
  let send: Send;

  beforeEach(() => {
    host = new MemoryHost();
    send = connect(host);
    // On an overloaded machine, the time limit could otherwise come before the one under test.
    setTimeLimit(60_000);
  });

  afterEach(() => mock.reset());

  async function evaluate(source: string, ...args: string[]): Promise<string | undefined> {
    const [reply] = await send(["eval", source, "1", "key", ...args]);
    return reply;
  }

  for (const [name, [source, error]] of Object.entries(HOSTILE_SCRIPTS)) {
    it(`stops ${name}, undoes its write, and runs the next script`, async () => {
      if (error === TIME) {
        mock.reset();
      }

      expect(await evaluate(`redis.call('set', KEYS[1], 1) ${source}`)).to.match(error);
      expect(await evaluate("return redis.call('exists', KEYS[1])")).to.equal(":0");
    });
  }

  it("counts the steps of each script from zero", async () => {
    for (let run = 0; run < 3; run++) {
      expect(await evaluate("for _ = 1, 1e7 do end return 1")).to.equal(":1");
    }
  });

  it("allows more steps for larger keys, values and arguments", async () => {
    const text = "x".repeat(1000);
    await send(["mset", "a", "1", text, "1", "b", text]);
    const loop = "if redis.call('exists', KEYS[1]) == 1 then while true do end end";
    const limitFor = async (key: string, argument: string) => {
      const [reply = ""] = await send(["eval", loop, "1", key, argument]);
      return Number(/limit of (\d+) steps/.exec(reply)?.[1]);
    };

    const least = await limitFor("a", "");

    expect(await limitFor(text, "")).to.be.above(least);
    expect(await limitFor("b", "")).to.be.above(least);
    expect(await limitFor("a", text)).to.be.above(least);
  });

  it("turns endless recursion into an error", async () => {
    for (const call of ["1 + f()", "string.gsub('a', '.', f)", "table.sort({ 1, 2 }, f)"]) {
      const reply = await evaluate(`local function f() return ${call} end return f()`);
      expect(reply, call).to.match(/^-ERR .*(stack overflow|exceeded)/);
    }
  });

  it("has no globals that load code, reach the host or differ between runs", async () => {
    const list = "local t = {} for name in pairs(_G) do t[#t + 1] = name end table.sort(t) ";

    expect((await evaluate(`${list} return { ok = table.concat(t, ' ') }`))?.slice(1)).to.equal(
      "ARGV KEYS _G _VERSION assert cjson error getmetatable ipairs math next pairs pcall rawequal " +
        "rawget rawset redis select setmetatable string table tonumber tostring type unpack xpcall",
    );
    expect(await evaluate("return string.dump or pcall(math.random)")).to.equal("$-1");
    expect(await evaluate("return tostring({})")).to.equal(await evaluate("return tostring({})"));
  });

  it("decodes and encodes 400 kB of JSON without allocating more than its values", async () => {
    const items = Array.from({ length: 10_000 }, (_, id) => [id, `user ${id}`, 2.5, [true, null]]);
    const json = JSON.stringify([...items, ...items.slice(7000)]);
    const reallocate = Reflect.get(LuaHeap.prototype, "reallocate");
    let allocations = 0;
    using _counter = { [Symbol.dispose]: () => (LuaHeap.prototype.reallocate = reallocate) };
    LuaHeap.prototype.reallocate = function (pointer, oldBytes, newBytes) {
      allocations += Number(newBytes > 0);
      return reallocate.call(this, pointer, oldBytes, newBytes);
    };

    const reply = await evaluate("return cjson.encode(cjson.decode(ARGV[1])) == ARGV[1]", json);

    expect(json.length).to.be.above(400_000);
    expect(reply).to.equal(":1");
    // An item has two tables, which grow five times, and one string. The script runs twice.
    expect(allocations).to.be.below(2 * 13_000 * 9);
  });

  it("encodes a table whose keys are times in milliseconds as an object, with all keys", async () => {
    for (const other of ["[1700000000124] = 2", "[2] = 2", "[20] = 2", "2"]) {
      const reply = await evaluate(`return cjson.encode({ [1700000000123] = 1, ${other} })`);

      const decoded = JSON.parse(reply?.split(" ")[1] ?? "") as object;
      expect(Object.keys(decoded), other).to.have.length(2).and.include("1700000000123");
    }
  });

  it("does not run bytecode", async () => {
    expect(await evaluate("\x1bLuaQ\x00\x01\x04\x04\x04\x08\x00")).to.include("unexpected symbol");
  });

  it("refuses an unpack whose count overflows", async () => {
    for (const range of ["0, 2^31 - 1", "-2^31, 2^31 - 1", "'0', '2147483647'", "0, 0/0"]) {
      expect(await evaluate(`return unpack({ 1 }, ${range})`), range).to.include(
        "too many results",
      );
    }
  });

  it("leaves nothing of one script behind for the next", async () => {
    await evaluate(
      `rawset(_G, 'secret', ARGV[1]) string.len, redis.call, tostring = nil, nil, nil
       getmetatable('').__index = nil setmetatable(_G, nil)`,
      "password",
    );

    const probe = "return { rawget(_G, 'secret') or 0, ('ab'):len(), #ARGV, redis.call('ping') }";
    expect(await evaluate(probe)).to.equal("*4 :0 :2 :0 +PONG");
  });

  it("collects garbage, so that only the live memory counts", async () => {
    const source = "local s = ('x'):rep(1e5) for i = 1, 200 do local _ = s .. i end return 1";

    expect(await evaluate(source)).to.equal(":1");
  });
});
