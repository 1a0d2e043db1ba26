// Appends to the audit trail of a subject, in the transaction that changes the subject.
import type { Transaction } from "@dnd/client";
import { idText, key } from "./keys.ts";

export async function audit(tx: Transaction, subject: string, event: object): Promise<void> {
  const counter = key("audit-counts", idText(subject));
  tx.increment(counter);
  const count = await tx.get<number>(counter);
  tx.put(key("audit", idText(subject), Number(count)), event, { ifNoneMatch: "*" });
}
