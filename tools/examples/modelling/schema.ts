// Reads a user in either of its stored shapes.
import type { Transaction } from "@dnd/client";
import { key } from "./keys.ts";

export type User = { id: string; email: string; teams: string[] };
type OldUser = { id: string; email: string; team: string };

export async function readUser(tx: Transaction, id: string): Promise<User | undefined> {
  const user = await tx.get<User | OldUser>(key("users", id));
  if (user === undefined || "teams" in user) {
    return user;
  }
  const { team, ...rest } = user;
  return { ...rest, teams: [team] };
}
