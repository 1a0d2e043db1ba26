// The memory of a Lua state. Lua asks one function for all of it (`lua_Alloc` in the Lua 5.1
// manual, section 3.7), so whoever provides that function can limit a state, and can also copy it.
//
// Every script needs a state that no other script has touched, but opening the libraries takes
// several times as long as a typical script. The state is therefore built once, at the start of an
// arena, and those bytes are put back after each script.

export const MAX_HEAP_BYTES: number = 16 * 1024 * 1024;

/** Holds the initial state and all that a typical script allocates. */
const ARENA_BYTES = 512 * 1024;
const ALIGNMENT = 8;

/**
 * Blocks up to this size, such as tables and short strings, are cut from slabs and reused. Tracking
 * each of them would take most of the time of a script that decodes JSON.
 */
const MAX_SMALL_BYTES = 64;
const SLAB_BYTES = 64 * 1024;

/** The allocator and the memory of an Emscripten module. */
interface WasmMemory {
  /** Emscripten replaces this view whenever the memory grows, so it must not be cached. */
  readonly HEAPU32: Uint32Array;
  _malloc(bytes: number): number;
  _free(pointer: number): void;
}

export class LuaHeap {
  /**
   * Whether an allocation was refused since the last `restore`. It is recorded here because a
   * script can catch Lua's out-of-memory error with `pcall`.
   */
  isExhausted = false;

  readonly #memory: WasmMemory;
  readonly #arena: number;
  /**
   * Whether each address outside of the arena has a block. A freed address is soon used again, and
   * V8 takes linear time to delete and add the same key of a large map over and over.
   */
  readonly #blocks = new Map<number, boolean>();
  /** The addresses of the free small blocks, by their size in units of `ALIGNMENT`. */
  #freeBlocks: number[][] = [];
  #snapshot = new Uint8Array();
  #arenaOffset = 0;
  #usedBytes = 0;
  #bytes: Buffer = Buffer.alloc(0);

  constructor(memory: WasmMemory) {
    this.#memory = memory;
    this.#arena = memory._malloc(ARENA_BYTES);
  }

  /** All of the module's memory. Any allocation can replace it, so callers must not keep it. */
  get bytes(): Buffer {
    // Growing the memory detaches its former buffer, which leaves the view empty.
    if (this.#bytes.length === 0) {
      this.#bytes = Buffer.from(this.#memory.HEAPU32.buffer);
    }
    return this.#bytes;
  }

  /** Allocates, resizes or frees a block. As in C, the address 0 means none. */
  reallocate(pointer: number, oldBytes: number, newBytes: number): number {
    let block = 0;
    if (newBytes > 0) {
      const fits = newBytes <= oldBytes || this.#usedBytes + newBytes - oldBytes <= MAX_HEAP_BYTES;
      block = fits ? this.#allocate(newBytes) : 0;
      if (block === 0) {
        this.isExhausted = true;
        return 0;
      }
      this.bytes.copyWithin(block, pointer, pointer + Math.min(oldBytes, newBytes));
    }

    if (pointer !== 0 && oldBytes <= MAX_SMALL_BYTES) {
      this.#freeBlocksOf(oldBytes).push(pointer);
    } else if (this.#blocks.get(pointer) === true) {
      this.#blocks.set(pointer, false);
      this.#memory._free(pointer);
    }
    this.#usedBytes += newBytes - oldBytes;
    return block;
  }

  /** Makes the present state the one that `restore` returns to. */
  saveSnapshot(): void {
    if (this.#blocks.size > 0) {
      throw new Error(`The initial Lua state does not fit in ${ARENA_BYTES} bytes`);
    }
    this.#snapshot = new Uint8Array(
      this.bytes.subarray(this.#arena, this.#arena + this.#arenaOffset),
    );
    this.restore();
  }

  restore(): void {
    for (const [block, isAllocated] of this.#blocks) {
      if (isAllocated) {
        this.#memory._free(block);
      }
    }
    this.#blocks.clear();
    this.#freeBlocks = [];
    this.bytes.set(this.#snapshot, this.#arena);
    this.#arenaOffset = this.#snapshot.length;
    this.#usedBytes = this.#snapshot.length;
    this.isExhausted = false;
  }

  #allocate(bytes: number): number {
    const offset = this.#arenaOffset;
    const size = Math.ceil(bytes / ALIGNMENT) * ALIGNMENT;
    if (offset + bytes <= ARENA_BYTES) {
      this.#arenaOffset += size;
      return this.#arena + offset;
    }
    if (bytes > MAX_SMALL_BYTES) {
      return this.#allocateTracked(bytes);
    }

    const free = this.#freeBlocksOf(bytes);
    const slab = free.length === 0 ? this.#allocateTracked(SLAB_BYTES) : 0;
    for (let at = 0; slab !== 0 && at + size <= SLAB_BYTES; at += size) {
      free.push(slab + at);
    }
    return free.pop() ?? 0;
  }

  #freeBlocksOf(bytes: number): number[] {
    return (this.#freeBlocks[Math.ceil(bytes / ALIGNMENT)] ??= []);
  }

  #allocateTracked(bytes: number): number {
    const block = this.#memory._malloc(bytes);
    if (block !== 0) {
      this.#blocks.set(block, true);
    }
    return block;
  }
}
