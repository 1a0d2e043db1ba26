// A watcher with a local copy of all keys. It follows a node's change feed as the server does for a
// watch with `initial`: it lists the keys, applies the changes, and starts again after a reset.
import { ChangeType } from "@dnd/protocol";
import { type KeyChange, type Replicator } from "@dnd/replication";
import { supersedes } from "@dnd/store/replica";
import { invariant } from "../invariant_violation.ts";
import { endSimulation, SECOND_MS, sleep, waitUntil } from "../virtual_time.ts";
import { tolerateFault } from "./errors.ts";
import type { SimulatedNode } from "./node.ts";
import { assertFitForClients } from "./registers.ts";

const SETTLING = { timeoutMs: 60 * SECOND_MS, intervalMs: SECOND_MS };

/** The version of each key that has a value. */
type Copy = Map<string, string>;

export class Watcher {
  /** How often the feed has reported a gap. */
  resetCount = 0;
  /** The changes since the last reset. */
  changes: KeyChange[] = [];
  readonly node: SimulatedNode;
  /** The process that is being watched. */
  #replicator: Replicator | undefined;
  /** What the list has returned. Undefined from a reset until the next list has ended. */
  #listed: Copy | undefined;
  /** The last change of each key since the last reset. */
  #latest = new Map<string, KeyChange>();
  /** Those of `#latest` that came since the list began, or that it could have missed. */
  #applied = new Map<string, KeyChange>();
  #isStopped = false;

  private constructor(node: SimulatedNode) {
    this.node = node;
  }

  /** Watches a node whenever it is up. Resolves after the first attempt to list the keys. */
  static async start(node: SimulatedNode): Promise<Watcher> {
    const watcher = new Watcher(node);
    await watcher.#follow().catch(tolerateFault);
    void watcher.#run();
    return watcher;
  }

  stop(): void {
    this.#isStopped = true;
  }

  /**
   * Checks that the copy comes to equal what a list at `quorum` returns. Writes must have stopped.
   *
   * @throws {InvariantViolation}
   */
  async verify(): Promise<void> {
    let problem: string | undefined;
    const deadline = Date.now() + SETTLING.timeoutMs;
    do {
      await sleep(SETTLING.intervalMs);
      await waitUntil(() => this.#listed !== undefined, SETTLING);
      problem = await this.#findDifference();
    } while (problem !== undefined && Date.now() < deadline);
    invariant(problem === undefined, `The watcher on ${this.node.id} ${problem}`);
  }

  async #findDifference(): Promise<string | undefined> {
    const stored = await listKeys(this.node.replicator);
    if (this.#listed === undefined) {
      return "cannot list the keys";
    }

    for (const key of new Set([...stored.keys(), ...this.#listed.keys(), ...this.#latest.keys()])) {
      const change = this.#applied.get(key);
      const changed = change?.type === ChangeType.put ? change.version : undefined;
      const version = change === undefined ? this.#listed.get(key) : changed;
      if (version !== stored.get(key)) {
        return `has ${version ?? "nothing"} for "${key}", but a list has ${stored.get(key)}`;
      }
    }
    return undefined;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      await sleep(SECOND_MS);
      await this.#follow().catch(tolerateFault);
    }
  }

  /** Renews the subscription, and lists the keys if that is due. */
  async #follow(): Promise<void> {
    const { replicator } = this.node;
    const { changeFeed, membership } = replicator;
    if (!membership.hasJoined) {
      return;
    }
    if (replicator !== this.#replicator) {
      this.#attach(replicator);
    }

    await changeFeed.subscribe();
    if (this.#listed === undefined) {
      const applied = (this.#applied = new Map<string, KeyChange>());
      for (const { key } of await changeFeed.findUnsettled("", "quorum")) {
        const change = this.#latest.get(key);
        if (change === undefined) {
          changeFeed.repeatOnReport(key);
        } else {
          applied.set(key, change);
        }
      }
      const listed = await listKeys(replicator);
      // A reset during the list has replaced the map, and calls for another list.
      this.#listed = applied === this.#applied ? listed : undefined;
    }
  }

  #attach(replicator: Replicator): void {
    this.#replicator = replicator;
    this.#reset();
    replicator.changeFeed.on("gap", () => {
      if (replicator === this.#replicator) {
        this.resetCount++;
        this.#reset();
      }
    });
    replicator.changeFeed.on("change", (changes) => {
      if (replicator === this.#replicator) {
        changes.forEach((change) => this.#apply(change));
      }
    });
  }

  #reset(): void {
    this.changes = [];
    this.#listed = undefined;
    this.#latest = new Map();
    this.#applied = new Map();
  }

  #apply(change: KeyChange): void {
    const { key } = change;
    const previous = this.#latest.get(key);
    try {
      assertFitForClients(change);
      const goesBack =
        previous !== undefined &&
        previous.version !== change.version &&
        supersedes(
          { key, version: previous.storedVersion },
          { key, version: change.storedVersion },
        );
      invariant(!goesBack, `"${key}" went from ${previous?.version} back to ${change.version}`);
    } catch (error) {
      // The store would catch an error of this listener.
      endSimulation(error);
    }
    this.changes.push(change);
    this.#latest.set(key, change);
    this.#applied.set(key, change);
  }
}

async function listKeys({ coordinator }: Replicator): Promise<Copy> {
  const copy: Copy = new Map();
  let after: string | undefined = "";
  while (after !== undefined) {
    const query = { prefix: "", limit: 1_000, includeValues: false, r: "quorum" } as const;
    const page = await coordinator.list({ ...query, after });
    page.entries.forEach(({ key, version }) => copy.set(key, version));
    after = page.nextCursor;
  }
  return copy;
}
