import { kindOf } from "@dnd/api";
import type { ApiRequest } from "./request.ts";

/** Beyond this, the oldest writes are forgotten. They have had the most time to replicate. */
const MAX_KEYS = 10_000;

interface Write {
  url: string;
  sequence: number;
}

/** Remembers which node has coordinated a client's latest write of each key. */
export class RecentWrites {
  /** The oldest first. */
  readonly #writes = new Map<string, Write>();
  #sequence = 0;

  get isEmpty(): boolean {
    return this.#writes.size === 0;
  }

  record(request: ApiRequest, url: string): void {
    const write = { url, sequence: this.#sequence++ };
    for (const key of keysOf(request, { isWrite: true })) {
      this.#writes.delete(key);
      this.#writes.set(key, write);
    }

    for (const key of this.#writes.keys()) {
      if (this.#writes.size <= MAX_KEYS) {
        break;
      }
      this.#writes.delete(key);
    }
  }

  /** The URL that took the latest write among the keys that a request reads, if any is known. */
  latestCoordinator(request: ApiRequest): string | undefined {
    const { prefix } = request;
    const keys =
      prefix === undefined
        ? keysOf(request, { isWrite: false })
        : [...this.#writes.keys()].filter((key) => key.startsWith(prefix));

    let latest: Write | undefined;
    for (const key of keys) {
      const write = this.#writes.get(key);
      if (write !== undefined && (latest === undefined || write.sequence > latest.sequence)) {
        latest = write;
      }
    }
    return latest?.url;
  }

  clear(): void {
    this.#writes.clear();
  }
}

/** The keys that a request writes, or those that it reads. */
function keysOf(request: ApiRequest, { isWrite }: { isWrite: boolean }): string[] {
  const { key, operations = [] } = request;
  if (key !== undefined) {
    return request.isWrite === isWrite ? [key] : [];
  }
  return operations.filter((each) => (kindOf(each) !== "read") === isWrite).map(({ key }) => key);
}
