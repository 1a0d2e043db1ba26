// The token of this tab, the clients that use it, and what it allows.
import { DndError, type WireGrants } from "@dnd/api";
import { type Client, createClient, type Fetch } from "@dnd/client";
import { observeNodeClock } from "./node_clock.ts";

/** The token is kept in session storage, so closing the tab signs the user out. */
const TOKEN_STORAGE_KEY = "dnd-token";

/** After this long without a response, the dashboard reports its node as unreachable. */
export const TIMEOUT_MS = 4000;

/** A relative URL keeps the dashboard working when the API is mounted under a path prefix. */
export const API_URL: string = new URL(".", document.baseURI).href;

/** Whether a header can carry a token. With any other, the browser would send no request at all. */
export function isSendable(token: string): boolean {
  return /^[!-~]+$/.test(token);
}

export function storedToken(): string | undefined {
  const token = sessionStorage.getItem(TOKEN_STORAGE_KEY);
  return token !== null && isSendable(token) ? token : undefined;
}

export function storeToken(token: string | undefined): void {
  if (token === undefined) {
    sessionStorage.removeItem(TOKEN_STORAGE_KEY);
  } else {
    sessionStorage.setItem(TOKEN_STORAGE_KEY, token);
  }
}

/**
 * Creates a client for the node that has served the page. It names its level, because a node whose
 * default is `one` would not mark a stale answer, and one with `quorum` would give none.
 */
export function connect(fetch?: Fetch): Client {
  return createClient({
    urls: [API_URL],
    token: storedToken(),
    consistency: "prefer-quorum",
    // The pages show the marks of their results.
    onDegraded: () => {},
    fetch,
  });
}

/**
 * Every token may ask this, and every page does so first and then regularly. It therefore also
 * reads the node's clock.
 *
 * @throws {DndError} `unauthorized` if the node needs another token
 */
export async function fetchGrants(token: string | undefined): Promise<WireGrants> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const headers = new Headers(token === undefined ? {} : { authorization: `Bearer ${token}` });
  const sentAt = Date.now();
  const response = await fetch(`${API_URL}grants`, { headers, signal, redirect: "error" }).catch(
    (cause: unknown) => {
      throw new DndError("unreachable", `${API_URL} is unreachable`, { cause });
    },
  );
  if (response.ok) {
    observeNodeClock(response, sentAt);
    return (await response.json()) as WireGrants;
  }

  // The error page of a proxy is not JSON. Its status must do.
  const problem = (await response.json().catch(() => ({}))) as { detail?: string };
  const message = problem.detail ?? `${API_URL} has returned status ${response.status}`;
  throw new DndError(response.status === 401 ? "unauthorized" : "unreachable", message);
}

/** Whether one of a role's prefixes covers a key, or all keys with a prefix. */
export function covers(prefixes: readonly string[], keyOrPrefix: string): boolean {
  return prefixes.some((prefix) => keyOrPrefix.startsWith(prefix));
}
