// WATCH notes the version of each key, and EXEC compares them within its own transaction. A deleted
// key keeps a version, so one that was created and deleted has changed. An expiry makes no new
// version, so it is also noted whether the key existed.
import { onKeys, type Plan } from "../commands/command.ts";
import type { Workspace } from "../commands/workspace.ts";
import { OK, WATCHED_KEY_CHANGED } from "../reply.ts";

/** The memory that a watched key takes, besides its name. */
const KEY_BYTES = 256;

export class WatchedKeys {
  /** The memory that it takes. */
  bytes = 0;
  /** A key has no state until it has been read. If that fails, it therefore counts as changed. */
  readonly #states = new Map<string, string | undefined>();

  /** Returns the plan of WATCH. A key that is watched already keeps its first state. */
  add(keys: readonly string[]): Plan {
    const added = [...new Set(keys)].filter((key) => !this.#states.has(key));
    for (const key of added) {
      this.#states.set(key, undefined);
      this.bytes += key.length + KEY_BYTES;
    }

    return onKeys({
      keys,
      kind: "read",
      needs: "version",
      run: (workspace) => {
        added.forEach((key) => this.#states.set(key, stateOf(key, workspace)));
        return OK;
      },
      // A watched key may guard others. A read of those that overtook WATCH could miss a change.
      isBarrier: true,
    });
  }

  /** Returns the plan that has to precede the commands of EXEC. */
  check(): Plan {
    const keys = [...this.#states.keys()];
    return onKeys({
      keys,
      kind: "read",
      needs: "version",
      run: (workspace) =>
        keys.every((key) => this.#states.get(key) === stateOf(key, workspace))
          ? OK
          : WATCHED_KEY_CHANGED,
    });
  }
}

function stateOf(key: string, workspace: Workspace): string {
  return `${workspace.get(key) === undefined ? "absent" : "live"} ${workspace.versionOf(key)}`;
}
