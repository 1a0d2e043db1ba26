// Well-formed requests. They bypass @dnd/client where its retries would hide a rejection.
import { createClient } from "@dnd/client";
import type { NodeProcess } from "@dnd/harness";

export const READ_TOKEN = "soak-read-token";
export const WRITE_TOKEN = "soak-write-token";
export const MEGABYTE_VALUE = "x".repeat(1_000_000);

const REQUEST_TIMEOUT_MS = 20_000;

export type Status = number | "failed";

/** Sends one request with the write token. */
export function sendRequest(
  { url }: NodeProcess,
  path: string,
  init?: RequestInit,
): Promise<Response> {
  return fetch(url + path, {
    headers: { authorization: `Bearer ${WRITE_TOKEN}`, "content-type": "application/json" },
    signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    ...init,
  });
}

/** Like `sendRequest`, but discards the body. Returns the status, or "failed" if there is none. */
export async function statusOf(
  node: NodeProcess,
  path: string,
  init?: RequestInit,
): Promise<Status> {
  try {
    const response = await sendRequest(node, path, init);
    await response.body?.pipeTo(new WritableStream());
    return response.status;
  } catch {
    return "failed";
  }
}

/** Stores 1 MB under each of the keys `<prefix>0`, `<prefix>1` and so on. */
export async function putLargeValues(
  { url }: NodeProcess,
  count: number,
  prefix = "large/",
): Promise<void> {
  // Unlike the node's own client, this one gives up after the default timeout.
  const client = createClient({ urls: [url], token: WRITE_TOKEN });
  for (let index = 0; index < count; index++) {
    await client.put(`${prefix}${index}`, MEGABYTE_VALUE);
  }
}

export function batchRequest(ops: readonly object[]): RequestInit {
  return { method: "POST", body: JSON.stringify({ ops }) };
}
