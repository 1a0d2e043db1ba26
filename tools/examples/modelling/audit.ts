// Appends to the audit trail of a subject, in the transaction that changes the subject.
import type { Transaction } from "@dnd/client";
import { key } from "./keys.ts";

export async function audit(tx: Transaction, subject: string, event: object): Promise<void> {
  const count = (await tx.get<number>(key("audit-counts", subject))) ?? 0;
  tx.put(key("audit-counts", subject), count + 1);
  tx.put(key("audit", subject, count + 1), event);
}
