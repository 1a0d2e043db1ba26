// The libraries date sessions, pages and rate limits by the clock of their application server. If
// such a time were stored as it is, one server with a wrong clock would mislead all the others. The
// adapters therefore store only the cluster's time, and convert it for each server.
import { CLUSTER_TIME } from "@dnd/api";
import type { AdapterClient } from "./adapter_client.ts";

/** Both clocks may count whole milliseconds. */
const RESOLUTION_MS = 1;

/** How far the cluster's time is ahead of a clock of this process. */
export class ClockOffset {
  readonly #client: AdapterClient;
  readonly #localNow: () => number;

  /** @param localNow reads the clock that the library uses */
  constructor(client: AdapterClient, localNow: () => number = () => Date.now()) {
    this.#client = client;
    this.#localNow = localNow;
  }

  /** What to add to a local time, as of the latest response. 0 if no node has told the time. */
  get ms(): number {
    const before = this.#localNow();
    const time = this.#client[CLUSTER_TIME]();
    const after = this.#localNow();
    if (time === undefined) {
      return 0;
    }

    // Trust the local clock unless it is certainly wrong, because it is usually the more precise.
    // Otherwise use the earliest time, so that nothing is dated after what it has caused.
    const mayBeRight = time.minMs <= after + RESOLUTION_MS && before <= time.maxMs + RESOLUTION_MS;
    return mayBeRight ? 0 : Math.floor(time.minMs - after);
  }

  /** Like `ms`, but first reads a key if the client has had no response that tells the time. */
  async measure(key: string): Promise<number> {
    if (this.#client[CLUSTER_TIME]() === undefined) {
      await this.#client.entry(key, { r: "one" });
    }
    return this.ms;
  }
}
