import { performance, resultWithin, withTimeout } from "@dnd/async";
import { type HttpResponse, isFromNode } from "../http_client.ts";

/** Without `quorum`, a node that is cut off from its peers would count as ready. */
const READINESS_PATH = "/health/ready?quorum=true";

const CHECK_TIMEOUT_MS = 1_500;

/** A node is checked once a call has waited this long for it. The result is valid for as long. */
export const SILENCE_MS = 500;

/** The result of a check. An unready node may still serve some calls. */
export type Health = "ready" | "unready" | "silent";

export type Get = (url: string, signal: AbortSignal) => Promise<HttpResponse>;

interface Check {
  result: Promise<Health>;
  /** By the monotonic clock. Infinity while the check is running. */
  endedAt: number;
  /** Whether the node has served a call since the check began. */
  hasServed: boolean;
}

/** Checks the health of nodes on demand. All calls of a client share one check of each node. */
export class HealthProber {
  readonly #get: Get;
  readonly #closing: AbortSignal;
  readonly #checks = new Map<string, Check>();

  constructor(get: Get, closing: AbortSignal) {
    this.#get = get;
    this.#closing = closing;
  }

  /** Never rejects. A node that has not answered within `timeoutMs` counts as silent. */
  async check(url: string, timeoutMs: number = CHECK_TIMEOUT_MS): Promise<Health> {
    // A caller with little time gets no second check, so it needs a more recent result.
    const maxAgeMs = Math.min(timeoutMs, SILENCE_MS);
    let check = this.#checks.get(url);
    if (check === undefined || performance.now() - check.endedAt >= maxAgeMs) {
      check = this.#startCheck(url);
    }

    const waitMs = Math.min(timeoutMs, CHECK_TIMEOUT_MS);
    const health = (await resultWithin(check.result, waitMs)) ?? "silent";
    // On a busy link, the check can wait behind responses that show that the node is working.
    return health === "silent" && check.hasServed ? "ready" : health;
  }

  /** Checks nodes at once. Returns the first that is ready, or else the first that answers. */
  async findHealthiest(
    urls: readonly string[],
    timeoutMs?: number,
  ): Promise<{ url: string; health: Health } | undefined> {
    const checks = urls.map((url) => ({ url, result: this.check(url, timeoutMs) }));
    for (const health of ["ready", "unready"] as const) {
      for (const { url, result } of checks) {
        if ((await result) === health) {
          return { url, health };
        }
      }
    }
    return undefined;
  }

  /** Checks nodes at once, and returns those that come before the first that answers. */
  async findSilent(urls: readonly string[], timeoutMs: number): Promise<readonly string[]> {
    const results = urls.map((url) => this.check(url, timeoutMs));
    for (const [position, result] of results.entries()) {
      if ((await result) !== "silent") {
        return urls.slice(0, position);
      }
    }
    return urls;
  }

  recordServed(url: string): void {
    const check = this.#checks.get(url);
    if (check !== undefined) {
      check.hasServed = true;
    }
  }

  #startCheck(url: string): Check {
    const limits = { timeoutMs: CHECK_TIMEOUT_MS, signal: this.#closing };
    const result = withTimeout((signal) => this.#ask(url, signal), limits)
      // The calls to the node report the reason.
      .catch((): Health => "silent")
      .finally(() => (check.endedAt = performance.now()));
    const check: Check = { result, endedAt: Infinity, hasServed: false };
    this.#checks.set(url, check);
    return check;
  }

  async #ask(url: string, signal: AbortSignal): Promise<Health> {
    const response = await this.#get(url + READINESS_PATH, signal);
    await response.bytes();
    if (!isFromNode(response)) {
      return "silent";
    }
    return response.status === 200 ? "ready" : "unready";
  }
}
