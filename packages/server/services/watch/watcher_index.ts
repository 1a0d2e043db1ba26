import { PrefixTree } from "./prefix_tree.ts";

/** Selects the keys that a watcher is interested in. */
export interface KeySelector {
  /** Selects the keys with this prefix. */
  prefix?: string;
  /** Selects a single key. */
  key?: string;
}

/** The progress of one watcher through the change log. */
export interface Watcher {
  /** The next position to examine. It is not maintained while the watcher is caught up. */
  position: number;
  readonly group: WatcherGroup;
  /** Set while the watcher waits for an event. */
  wake?: (() => void) | undefined;
}

/** The watchers of one key or one prefix. */
export interface WatcherGroup {
  /** No event at or after this position matches the group. */
  matchesEnd: number;
  size: number;
  /** The watchers that have read every matching event. */
  readonly caughtUp: Set<Watcher>;
}

/** Finds the watchers of a changed key without looking at any other watcher. */
export class WatcherIndex {
  readonly #byKey = new Map<string, WatcherGroup>();
  readonly #byPrefix = new PrefixTree<WatcherGroup>();
  readonly #watchers = new Set<Watcher>();

  get all(): ReadonlySet<Watcher> {
    return this.#watchers;
  }

  /** Adds a watcher at `position` of a log that currently ends at `end`. */
  add(selector: KeySelector, { position, end }: { position: number; end: number }): Watcher {
    const { groups, name } = this.#locate(selector);
    const group = groups.get(name) ?? { matchesEnd: end, size: 0, caughtUp: new Set() };
    groups.set(name, group);
    group.size++;

    const watcher = { position, group };
    this.#watchers.add(watcher);
    return watcher;
  }

  /** Removes a watcher, unless it has been removed already. */
  delete(selector: KeySelector, watcher: Watcher): void {
    if (!this.#watchers.delete(watcher)) {
      return;
    }

    const { group } = watcher;
    group.caughtUp.delete(watcher);
    group.size--;
    if (group.size === 0) {
      const { groups, name } = this.#locate(selector);
      groups.delete(name);
    }
  }

  /** Points the caught-up watchers of a key to its new event, and wakes them. */
  notify(key: string, position: number): void {
    const notifyGroup = (group: WatcherGroup): void => {
      group.matchesEnd = position + 1;
      for (const watcher of group.caughtUp) {
        group.caughtUp.delete(watcher);
        watcher.position = position;
        watcher.wake?.();
      }
    };

    this.#byPrefix.forEachPrefixOf(key, notifyGroup);
    const keyGroup = this.#byKey.get(key);
    if (keyGroup !== undefined) {
      notifyGroup(keyGroup);
    }
  }

  #locate({ key, prefix = "" }: KeySelector) {
    return key === undefined
      ? { groups: this.#byPrefix, name: prefix }
      : { groups: this.#byKey, name: key };
  }
}
