// Makes a transaction safe to call again after an unknown outcome, or a crash of its caller.
import type { Client, Transaction } from "@dnd/client";
import { key } from "./keys.ts";

export type Writes = (tx: Transaction) => void | Promise<void>;

export function once(dnd: Client, requestId: string, writes: Writes): Promise<void> {
  return dnd.transact(async (tx) => {
    if ((await tx.get(key("requests", requestId))) === undefined) {
      await writes(tx);
      tx.put(key("requests", requestId), true, { ttlMs: 86_400_000 });
    }
  });
}
