// Rewrites every user in the current shape, which also fills the indexes.
import type { Client } from "@dnd/client";
import { readUser } from "./schema.ts";
import { saveUser } from "./users.ts";

export async function migrate(dnd: Client): Promise<void> {
  for await (const { value } of dnd.entries<{ id: string }>({ prefix: "users/", values: true })) {
    await dnd.transact(async (tx) => {
      const user = await readUser(tx, value.id); // The listed value may be outdated.
      if (user !== undefined) {
        await saveUser(tx, user);
      }
    });
  }
}
