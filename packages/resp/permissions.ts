// Confines a command to the keys of its password. This works on plans rather than on arguments, so
// it applies to every command, and no command has to know about it.
import type { Plan } from "./commands/command.ts";
import { ReplyError } from "./reply.ts";

/** Whether the prefixes cover a key, and so every key that starts with it. */
export function isUnderAny(prefixes: readonly string[], keyOrPrefix: string): boolean {
  return prefixes.some((prefix) => keyOrPrefix.startsWith(prefix));
}

/** @throws {ReplyError} NOPERM unless the prefixes cover all keys */
export function checkKeys(keys: readonly string[], prefixes: readonly string[]): void {
  if (!keys.every((key) => isUnderAny(prefixes, key))) {
    throw new ReplyError("NOPERM No permissions to access a key");
  }
}

/**
 * Returns a plan that reaches only the permitted keys. A command that names any other key is
 * refused as a whole. To a command on whole databases, the other keys do not exist.
 *
 * @param permitted returns the prefixes that the password permits at the time of the call
 * @param readable likewise, for the keys that a writing command only reads
 * @throws {ReplyError} NOPERM
 */
export function confine(
  plan: Plan,
  permitted: () => readonly string[],
  readable: () => readonly string[],
): Plan {
  const granted = permitted();
  for (const { keys, writtenKeys } of plan.type === "keys" ? plan.steps : []) {
    checkKeys(writtenKeys ?? keys, granted);
    if (writtenKeys !== undefined) {
      checkKeys(keys, readable());
    }
  }
  if (plan.type !== "databases") {
    return plan;
  }

  const prefixes = intersect(plan.prefixes, granted);

  // Listing a large database takes long, and the token file may be reloaded meanwhile, so the
  // permissions are checked again for each page.
  const checkPermissions = () => {
    const current = permitted();
    if (!prefixes.every((planned) => isUnderAny(current, planned))) {
      throw new ReplyError("NOPERM the permissions changed while the command was running");
    }
  };

  return { ...plan, prefixes, checkPermissions };
}

/** Returns the prefixes of the keys that both lists cover. */
export function intersect(first: readonly string[], second: readonly string[]): string[] {
  const inSecond = first.filter((prefix) => isUnderAny(second, prefix));
  const inFirst = second.filter((prefix) => isUnderAny(first, prefix));
  return [...new Set([...inSecond, ...inFirst])];
}
