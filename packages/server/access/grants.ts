// What a token allows. The lines of one token add up, but each role stays with the prefix on its
// own line: `write` for one prefix and `read` for another never allow a write to the second.

/** The roles in order of privilege. Each includes the permissions of those before it. */
export const ROLES = ["read", "write", "admin"] as const;

export type Role = (typeof ROLES)[number];

/** For each role, the prefixes of the keys for which a token has that role or a higher one. */
export type Grants = Readonly<Record<Role, readonly string[]>>;

/** The prefix of a token that has none. Only this prefix gives access to the cluster itself. */
export const ALL_KEYS = "";

export const NO_GRANTS: Grants = { read: [], write: [], admin: [] };

/** The grants of every client of a node without a token file. */
export const ALL_GRANTS: Grants = addGrant(NO_GRANTS, "admin", ALL_KEYS);

/** Returns the grants with one more role for the keys with a prefix. */
export function addGrant(grants: Grants, role: Role, prefix: string): Grants {
  const extended = { ...grants };
  for (const included of rolesUpTo(role)) {
    if (!covers(grants, included, prefix)) {
      const others = grants[included].filter((other) => !other.startsWith(prefix));
      extended[included] = [...others, prefix].sort();
    }
  }
  return extended;
}

/** Whether the grants give a role for a key, and so for every key that starts with it. */
export function covers(grants: Grants, role: Role, keyOrPrefix: string): boolean {
  return grants[role].some((prefix) => keyOrPrefix.startsWith(prefix));
}

/** Whether `current` still allows all that `previous` allowed with a role or a lower one. */
export function includesGrants(current: Grants, previous: Grants, role: Role): boolean {
  return rolesUpTo(role).every((included) =>
    previous[included].every((prefix) => covers(current, included, prefix)),
  );
}

/** Returns the highest role that the grants give without a prefix, and at least `read`. */
export function clusterRole(grants: Grants): Role {
  return ROLES.findLast((role) => covers(grants, role, ALL_KEYS)) ?? "read";
}

function rolesUpTo(role: Role): Role[] {
  return ROLES.slice(0, ROLES.indexOf(role) + 1);
}
