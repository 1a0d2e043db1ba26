import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { invalidArgument } from "@dnd/api";

/** The roles in order of privilege. Each includes the permissions of those before it. */
export const ROLES = ["read", "write", "admin"] as const;

export type Role = (typeof ROLES)[number];

const TOKEN_PATTERN = /^[\w.~+/=-]{8,512}$/;

/** Whether the `granted` role includes the permissions of the `required` one. */
export function hasRole(granted: Role, required: Role): boolean {
  return ROLES.indexOf(granted) >= ROLES.indexOf(required);
}

/** The bearer tokens that a node accepts, with their roles. */
export class Tokens {
  /** Keyed by hash, so that the duration of a lookup reveals nothing about the valid tokens. */
  readonly #roleByHash = new Map<string, Role>();

  /**
   * Parses a token file: one `<role> <token>` per line, ignoring blank lines and `#` comments. A
   * token that is listed more than once gets its most privileged role.
   *
   * @throws {SyntaxError} with the line number, but never the token, since errors are logged
   */
  constructor(text: string) {
    for (const [index, line] of text.split("\n").entries()) {
      const [role = "", token = "", ...extraFields] = line.trim().split(/\s+/);
      if (role === "" || role.startsWith("#")) {
        continue;
      }

      if (!isRole(role) || !TOKEN_PATTERN.test(token) || extraFields.length > 0) {
        throw new SyntaxError(
          `line ${index + 1} is invalid: expected "<role> <token>", with the role read, write or ` +
            "admin and a token of 8 to 512 letters, digits or _.~+/=-",
        );
      }

      const previousRole = this.roleOf(token);
      if (previousRole === undefined || hasRole(role, previousRole)) {
        this.#roleByHash.set(sha256(token), role);
      }
    }
  }

  get isEmpty(): boolean {
    return this.#roleByHash.size === 0;
  }

  /** Returns the role of a token, or `undefined` if the token is unknown. */
  roleOf(token: string): Role | undefined {
    return this.#roleByHash.get(sha256(token));
  }
}

/**
 * Loads the token file, if one is configured.
 *
 * @throws {DndError} `invalid-argument` if the file is unreadable or malformed
 */
export async function loadTokens(path: string | undefined): Promise<Tokens | undefined> {
  if (path === undefined) {
    return undefined;
  }

  try {
    return new Tokens(await readFile(path, "utf8"));
  } catch (error) {
    throw invalidArgument(`Cannot load the token file ${path}: ${(error as Error).message}`, error);
  }
}

function isRole(text: string): text is Role {
  return ROLES.some((role) => role === text);
}

function sha256(token: string): string {
  return createHash("sha256").update(token).digest("base64");
}
