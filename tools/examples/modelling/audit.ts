// Appends to the audit trail of a subject, in the transaction that changes the subject.
import type { Transaction } from "@dnd/client";
import { key } from "./keys.ts";

export async function audit(tx: Transaction, subject: string, event: object): Promise<void> {
  tx.increment(key("audit-counts", subject));
  const count = await tx.get<number>(key("audit-counts", subject));
  tx.put(key("audit", subject, Number(count)), event);
}
