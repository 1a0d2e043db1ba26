// Confines a command to the keys of its password. This works on plans rather than on arguments, so
// it applies to every command, and no command has to know about it.
import type { ClientState, CommandSpec, Plan } from "./commands/command.ts";
import { ReplyError } from "./reply.ts";

/** Whether the prefixes cover a key, and so every key that starts with it. */
export function isUnderAny(prefixes: readonly string[], keyOrPrefix: string): boolean {
  return prefixes.some((prefix) => keyOrPrefix.startsWith(prefix));
}

/** Returns the prefixes that a client's password now permits to a command. */
export function permittedTo(
  { host, password }: Pick<ClientState, "host" | "password">,
  access: CommandSpec["access"],
): readonly string[] {
  const permissions = host.authenticate(password);
  return (access === "write" ? permissions?.write : permissions?.read) ?? [];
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
 * @throws {ReplyError} NOPERM
 */
export function confine(plan: Plan, client: ClientState, access: CommandSpec["access"]): Plan {
  if (plan.type === "keys") {
    checkKeys(plan.writtenKeys ?? plan.keys, permittedTo(client, access));
    if (plan.writtenKeys !== undefined) {
      checkKeys(plan.keys, permittedTo(client, "read"));
    }
  }
  if (plan.type !== "databases") {
    return plan;
  }

  // A later AUTH must not affect the command, so it keeps the password that it has now.
  const { host, password } = client;
  const prefixes = intersect(plan.prefixes, permittedTo(client, access));

  // Listing a large database takes long, and the token file may be reloaded meanwhile, so the
  // permissions are checked again for each page.
  const checkPermissions = () => {
    const current = permittedTo({ host, password }, access);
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
