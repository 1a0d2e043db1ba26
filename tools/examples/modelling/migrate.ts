// Rewrites every user in the current shape, which also fills the indexes.
import { DndError } from "@dnd/client";
import { readUserAt } from "./schema.ts";
import type { Store } from "./tenants.ts";
import { saveUser } from "./users.ts";

export async function migrate(dnd: Store): Promise<void> {
  const skipped: string[] = [];
  for await (const { key } of dnd.entries({ prefix: "users/", r: "quorum" })) {
    try {
      await dnd.transact(async (tx) => {
        const user = await readUserAt(tx, key); // It may have been deleted since the list.
        if (user !== undefined) {
          await saveUser(tx, user);
        }
      });
    } catch (error) {
      if (error instanceof DndError) {
        throw error;
      }
      skipped.push(`${key}: ${String(error)}`);
    }
  }

  if (skipped.length > 0) {
    throw new Error(`Migrated all users but these:\n${skipped.join("\n")}`);
  }
}
