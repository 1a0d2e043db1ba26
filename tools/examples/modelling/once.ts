// Makes a transaction safe to call again after an unknown outcome, or a crash of its caller.
import { hash } from "node:crypto";
import type { Transaction } from "@dnd/client";
import { idText, key } from "./keys.ts";
import type { Store } from "./tenants.ts";

export type Writes = (tx: Transaction) => unknown;

/** Returns false, and writes nothing, if the request has already been applied. */
export async function once(dnd: Store, requestId: string, writes: Writes, request = "") {
  if (requestId === "") {
    throw new RangeError("The request id must not be empty");
  }
  const name = key("requests", idText(requestId));
  const digest = hash("sha256", JSON.stringify(request));

  return dnd.transact(async (tx) => {
    const applied = await tx.get<string>(name);
    if (applied === undefined) {
      await writes(tx);
      tx.put(name, digest, { ttlMs: 86_400_000 });
    } else if (applied !== digest) {
      throw new Error(`The id ${idText(requestId)} has been used for another request`);
    }
    return applied === undefined;
  });
}
