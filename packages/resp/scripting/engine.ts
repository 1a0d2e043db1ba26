// Lua 5.1 in WebAssembly, through its C API (https://www.lua.org/manual/5.1/manual.html#3). The
// library's own high-level API is of no use here, because it cuts strings at a NUL byte.
//
// A Lua error unwinds the stack as a JavaScript exception. Code that Lua has called must therefore
// catch nothing, and everything that allocates must run inside `lua_pcall`.
import { createContext, Script as VmScript } from "node:vm";
import { LUA_REGISTRYINDEX, LuaApi, LuaEventMasks, LuaType } from "wasmoon-lua5.1";
import { INTERRUPTED, OK, type Reply, ReplyError, toText } from "../reply.ts";
import { MAX_BLOCKING_MS } from "../stopwatch.ts";
import { loadCjson } from "./cjson.ts";
import { LuaHeap, MAX_HEAP_BYTES } from "./heap.ts";
import {
  type Invocation,
  memoryLimitError,
  stepLimitError,
  STEPS_PER_COMMAND,
} from "./invocation.ts";
import type { LuaExports, LuaStack } from "./json.ts";
import { PRELUDE } from "./prelude.ts";
import { type Script, sha1Hex } from "./script_store.ts";

/** The assumed memory use of a value that is copied out of Lua, apart from its bytes. */
const VALUE_BYTES = 128;

/** WebAssembly memory never shrinks, so an engine that a script has fragmented is replaced. */
const MAX_ENGINE_BYTES = 4 * MAX_HEAP_BYTES;

/** A deeper reply is most likely a table that contains itself. */
const MAX_REPLY_DEPTH = 100;

/** Lua reports its instructions in batches of this size. */
const STEPS_PER_HOOK = 10_000;

const INT64_LIMIT = 2 ** 63;
const LUA_GCSTOP = 0;
const LUA_GCRESTART = 1;

/** The library's type of its Emscripten module lacks the functions of Lua. */
type WasmModule = LuaApi["module"] & LuaExports;

export class LuaEngine {
  /** False once a script was stopped, which leaves the C runtime in an undefined state. */
  isUsable = true;

  readonly #lua: LuaApi;
  readonly #module: WasmModule;
  readonly #heap: LuaHeap;
  readonly #state: number;
  readonly #runTask: number;
  /** Only `node:vm` can interrupt code that never calls a hook, such as a pattern match. */
  readonly #entry = new VmScript("enter()");
  readonly #context = createContext({ enter: () => this.#enter() });
  #task: (() => void) | undefined;
  #invocation: Invocation | undefined;
  /**
   * How many more bytes may be copied out of Lua for the reply, or for all commands together. A
   * collection keeps the arguments of its edits until the script ends.
   */
  #remainingBytes = 0;
  #steps = 0;

  static async load(): Promise<LuaEngine> {
    return new LuaEngine(await LuaApi.initialize());
  }

  constructor(lua: LuaApi) {
    this.#lua = lua;
    this.#module = lua.module as WasmModule;
    this.#heap = new LuaHeap(this.#module);

    // Sizes are unsigned in C, but arrive as signed integers.
    const allocator = this.#module.addFunction(
      (_: number, block: number, oldBytes: number, newBytes: number) =>
        this.#heap.reallocate(block, oldBytes, newBytes >>> 0),
      "iiiii",
    );
    this.#state = lua.lua_newstate(allocator, null);
    this.#runTask = this.#toCFunction(() => {
      this.#task?.();
      return 0;
    });
    this.#runPrelude();
    const hook = this.#module.addFunction(() => this.#countSteps(STEPS_PER_HOOK), "vii");
    lua.lua_sethook(this.#state, hook, LuaEventMasks.Count, STEPS_PER_HOOK);
    this.#heap.saveSnapshot();
    this.#removeHostAccess();
  }

  /**
   * Runs a script in a fresh state, and returns its reply, which may be an error. Without an
   * invocation, it only compiles the script. It returns `INTERRUPTED` once `MAX_BLOCKING_MS` have
   * elapsed, even if the process was paused meanwhile.
   *
   * @throws {LimitError}
   */
  run(script: Script, invocation: Invocation | undefined): Reply {
    let reply: Reply = null;
    this.#task = () => (reply = this.#evaluate(script, invocation));
    this.#invocation = invocation;
    this.#steps = 0;

    try {
      this.#entry.runInContext(this.#context, { timeout: MAX_BLOCKING_MS });
    } catch (error) {
      this.isUsable = false;
      if ((error as NodeJS.ErrnoException).code === "ERR_SCRIPT_EXECUTION_TIMEOUT") {
        return INTERRUPTED;
      }
      throw toLimitError(error);
    } finally {
      this.#task = undefined;
      this.#invocation = undefined;
    }

    const { isExhausted } = this.#heap;
    this.#heap.restore();
    this.isUsable = this.#heap.bytes.length <= MAX_ENGINE_BYTES;
    if (isExhausted) {
      throw memoryLimitError();
    }
    return reply;
  }

  /**
   * Removes the functions that reach the host from the WebAssembly function table. Scripts have no
   * `os` or `io` library, but a script that corrupted Lua's memory could forge a pointer to them.
   */
  #removeHostAccess(): void {
    const lua = this.#lua;
    const state = lua.luaL_newstate();
    lua.luaL_openlibs(state);
    lua.luaL_loadstring(state, "return os.execute, os.exit, io.popen");
    lua.lua_call(state, 0, 3);
    [1, 2, 3].forEach((index) => this.#module.removeFunction(lua.lua_tocfunction(state, index)));
    lua.lua_close(state);
  }

  #runPrelude(): void {
    const [lua, state] = [this.#lua, this.#state];
    lua.luaopen_base(state);
    lua.luaopen_table(state);
    lua.luaopen_string(state);
    lua.luaopen_math(state);
    lua.luaopen_debug(state);
    lua.lua_settop(state, 0);

    const stack: LuaStack = {
      lua: this.#module,
      state,
      heap: this.#heap,
      push: (bytes) => this.#push(bytes),
      failForMemory: () => this.#failForMemory(),
    };
    loadCjson(lua, stack, (callback) => this.#toCFunction(callback));
    this.#compile(Buffer.from(PRELUDE), "=prelude");
    const callbacks = [
      () => (this.#callCommand() instanceof ReplyError ? lua.lua_error(state) : 1),
      () => {
        this.#callCommand();
        return 1;
      },
      () => this.#sha1Hex(),
    ];
    callbacks.forEach((callback) => lua.lua_pushcfunction(state, this.#toCFunction(callback)));
    lua.lua_call(state, callbacks.length, 2);
    lua.lua_setfield(state, LUA_REGISTRYINDEX, "formatNumber");
    lua.lua_setfield(state, LUA_REGISTRYINDEX, "run");
    lua.lua_pushcfunction(state, this.#runTask);
  }

  /**
   * Runs `#task` inside `lua_pcall`, through the C function that the snapshot has on its stack. The
   * prelude catches the errors of scripts, so a failure here means that memory has run out.
   */
  #enter(): void {
    if (Number(this.#lua.lua_pcall(this.#state, 0, 0, 0)) !== 0) {
      this.#heap.isExhausted = true;
    }
  }

  #evaluate({ source, sha }: Script, invocation: Invocation | undefined): Reply {
    const [lua, state] = [this.#lua, this.#state];
    this.#remainingBytes = MAX_HEAP_BYTES;
    lua.lua_getfield(state, LUA_REGISTRYINDEX, "run");

    // Lua loads a source that starts with ESC as bytecode, which it does not verify. Prepending a
    // space prevents that. A shebang line is not valid Lua, so it is turned into a comment.
    const prefix = toText(source.subarray(0, 2)) === "#!" ? "--" : " ";
    if (!this.#compile(Buffer.concat([Buffer.from(prefix), source]), "@user_script")) {
      const reason = toText(this.#readBytes(-1));
      return new ReplyError(`ERR Error compiling script (new function): ${reason}`);
    }
    if (invocation === undefined) {
      return OK;
    }

    [sha, [...invocation.keys], [...invocation.args]].forEach((value) => this.#push(value));
    lua.lua_call(state, 4, 1);
    this.#remainingBytes = MAX_HEAP_BYTES;
    return this.#readReply(0);
  }

  /** Pushes the compiled function, or else an error message. */
  #compile(source: Uint8Array, name: string): boolean {
    const [lua, state] = [this.#lua, this.#state];
    // A collection during the parse can free the name of the chunk (CVE-2025-49844).
    lua.lua_gc(state, LUA_GCSTOP, 0);
    const status = this.#withCopy(source, (pointer) =>
      lua.luaL_loadbuffer(state, pointer, source.length, name),
    );
    lua.lua_gc(state, LUA_GCRESTART, 0);
    return Number(status) === 0;
  }

  /** Stops a script at its limit. It could catch a Lua error, but not this exception. */
  #countSteps(count: number): void {
    this.#steps += count;
    if (this.#invocation !== undefined && this.#steps > this.#invocation.maxSteps) {
      throw stepLimitError(this.#invocation.maxSteps);
    }
  }

  /** Runs the command whose arguments are on the stack, and pushes its reply. */
  #callCommand(): Reply {
    this.#countSteps(STEPS_PER_COMMAND);
    const request = this.#readArguments();
    const reply =
      request instanceof ReplyError ? request : (this.#invocation?.call(request) ?? null);
    this.#push(reply);
    return reply;
  }

  #sha1Hex(): number {
    const args = this.#readArguments();
    if (args instanceof ReplyError || args.length !== 1) {
      this.#push(new ReplyError("ERR wrong number of arguments"));
      return this.#lua.lua_error(this.#state);
    }
    this.#push(sha1Hex(args[0] as Buffer));
    return 1;
  }

  #readArguments(): Buffer[] | ReplyError {
    const [lua, state] = [this.#lua, this.#state];
    const count = lua.lua_gettop(state);
    const args: Buffer[] = [];

    for (let index = 1; index <= count; index++) {
      const type = lua.lua_type(state, index);
      if (type === LuaType.Number) {
        lua.lua_getfield(state, LUA_REGISTRYINDEX, "formatNumber");
        lua.lua_pushvalue(state, index);
        lua.lua_call(state, 1, 1);
        lua.lua_replace(state, index);
      } else if (type !== LuaType.String) {
        return new ReplyError("ERR Lua redis lib command arguments must be strings or integers");
      }
      args.push(this.#readBytes(index));
    }
    return args;
  }

  /** Converts the value on top of the stack as Redis does. It calls no metamethod. */
  #readReply(depth: number): Reply {
    const [lua, state] = [this.#lua, this.#state];
    this.#charge(depth > MAX_REPLY_DEPTH ? Infinity : VALUE_BYTES);

    switch (lua.lua_type(state, -1)) {
      case LuaType.String:
        return this.#readBytes(-1);
      case LuaType.Boolean:
        return lua.lua_toboolean(state, -1) === 0 ? null : 1;
      case LuaType.Number: {
        // Redis casts the number to a 64-bit integer. On x86, that turns NaN and any number out of
        // range into the smallest integer.
        const number = Math.trunc(lua.lua_tonumber(state, -1));
        return BigInt(Math.abs(number) < INT64_LIMIT ? number : -INT64_LIMIT);
      }
      case LuaType.Table:
        return this.#readTable(depth);
      default:
        return null;
    }
  }

  #readTable(depth: number): Reply {
    const [lua, state] = [this.#lua, this.#state];
    lua.luaL_checkstack(state, 2, null);

    const error = this.#readField("err");
    if (error !== undefined) {
      return new ReplyError(error);
    }
    const status = this.#readField("ok");
    if (status !== undefined) {
      return { simple: status.replace(/[\r\n]/g, " ") };
    }

    const elements: Reply[] = [];
    lua.lua_rawgeti(state, -1, 1);
    while (lua.lua_type(state, -1) !== LuaType.Nil) {
      elements.push(this.#readReply(depth + 1));
      lua.lua_pop(state, 1);
      lua.lua_rawgeti(state, -1, elements.length + 1);
    }
    lua.lua_pop(state, 1);
    return elements;
  }

  #readField(name: string): string | undefined {
    const [lua, state] = [this.#lua, this.#state];
    lua.lua_pushstring(state, name);
    lua.lua_rawget(state, -2);
    const isText = lua.lua_type(state, -1) === LuaType.String;
    const text = isText ? toText(this.#readBytes(-1)) : undefined;
    lua.lua_pop(state, 1);
    return text;
  }

  #readBytes(index: number): Buffer {
    const length = this.#lua.lua_objlen(this.#state, index);
    this.#charge(length);

    const pointer = this.#module._lua_tolstring(this.#state, index, 0);
    return Buffer.from(this.#heap.bytes.subarray(pointer, pointer + length));
  }

  /**
   * Counts the bytes that are copied out of Lua, and fails the script beyond the limit. A small
   * table can refer to one string or to itself many times, so its copy can far exceed Lua's heap.
   */
  #charge(bytes: number): void {
    this.#remainingBytes -= bytes;
    if (this.#remainingBytes < 0) {
      this.#failForMemory();
    }
  }

  #failForMemory(): void {
    this.#heap.isExhausted = true;
    this.#lua.lua_pushnil(this.#state);
    this.#lua.lua_error(this.#state);
  }

  /** Pushes a reply as Redis converts it for a script that uses RESP2. */
  #push(reply: Reply): void {
    const [lua, state] = [this.#lua, this.#state];

    if (reply === null) {
      lua.lua_pushboolean(state, 0);
    } else if (typeof reply === "number" || typeof reply === "bigint") {
      lua.lua_pushnumber(state, Number(reply));
    } else if (typeof reply === "string") {
      this.#push(Buffer.from(reply, "latin1"));
    } else if (reply instanceof Uint8Array) {
      this.#withCopy(reply, (pointer) =>
        lua.lua_pushlstring(state, pointer as never, reply.length),
      );
    } else if (reply instanceof ReplyError || "simple" in reply) {
      const isError = reply instanceof ReplyError;
      lua.lua_createtable(state, 0, 1);
      this.#push(isError ? reply.message : reply.simple);
      lua.lua_setfield(state, -2, isError ? "err" : "ok");
    } else if ("double" in reply) {
      this.#push(reply.double);
    } else if ("pairs" in reply) {
      this.#push(reply.pairs.flat());
    } else if ("encoded" in reply || "verbatim" in reply) {
      throw new TypeError("A script has received a reply that only INFO and CLUSTER give");
    } else {
      const elements = reply instanceof Map ? [...reply].flat() : [...reply];
      lua.lua_createtable(state, elements.length, 0);
      elements.forEach((element, index) => {
        this.#push(element);
        lua.lua_rawseti(state, -2, index + 1);
      });
    }
  }

  /** The copy counts as memory of the script, so it is freed even if `use` raises a Lua error. */
  #withCopy<T>(bytes: Uint8Array, use: (pointer: number) => T): T {
    const size = bytes.length + 1;
    const pointer = this.#heap.reallocate(0, 0, size);
    if (pointer === 0) {
      this.#failForMemory();
    }

    this.#heap.bytes.set(bytes, pointer);
    const result = use(pointer);
    this.#heap.reallocate(pointer, size, 0);
    return result;
  }

  /** Returns a `lua_CFunction`. The callback returns the number of its results. */
  #toCFunction(callback: () => number): number {
    return this.#module.addFunction(callback, "ii");
  }
}

function toLimitError(error: unknown): unknown {
  const { name } = error as Error;
  // A pattern recurses for each repetition, until the native stack overflows or WebAssembly traps.
  return name === "RangeError" || name === "RuntimeError" ? memoryLimitError() : error;
}
