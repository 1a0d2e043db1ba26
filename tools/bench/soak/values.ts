import { createClient } from "@dnd/client";
import { type DndProcess, WRITE_TOKEN } from "./dnd_process.ts";

export const MEGABYTE_VALUE = "x".repeat(1_000_000);

/** Stores 1 MB under each of the keys `large/0`, `large/1` and so on. */
export async function putLargeValues({ url }: DndProcess, count: number): Promise<void> {
  const client = createClient({ urls: [url], token: WRITE_TOKEN });
  for (let index = 0; index < count; index++) {
    await client.put(`large/${index}`, MEGABYTE_VALUE);
  }
}

export function batchRequest(ops: readonly object[]): RequestInit {
  return { method: "POST", body: JSON.stringify({ ops }) };
}
