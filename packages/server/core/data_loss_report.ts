// Data that no replica can restore is lost for good, and an operator has to learn of it even if the
// node has restarted since. The report is therefore a file in the data directory, and the node
// lists an issue until the operator deletes that file.
//
// An ephemeral node has no such file. It cannot tell a member that has crashed from one that is cut
// off either, so it withdraws its report if the members that it took for dead all return. A member
// that had crashed earlier, and whose replicas had been restored, is not among those.
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import type { Issue } from "@dnd/api";
import type { GossipMember } from "@dnd/gossip";
import type { Logger } from "../options.ts";

const REPORT_FILE = "DATA-LOSS";

/** Beyond this, a report is final. Crashed members never return, so their ids would pile up. */
const MAX_MISSING_MEMBERS = 1_024;

const DURABLE_MESSAGE =
  "Some partitions lost every in-sync replica, because disks were damaged, lost or restored, or " +
  "members were forgotten. Keys may be missing, outdated or undeleted";

const EPHEMERAL_MESSAGE =
  "Some partitions lost every in-sync replica, because ephemeral members stopped or became " +
  "unreachable. Their keys are missing, unless those members were only cut off and return";

export class DataLossReport {
  /** Undefined for an ephemeral node. */
  readonly #file: string | undefined;
  readonly #message: string;
  readonly #logger: Logger;
  readonly #members: () => readonly GossipMember[];
  #state: "none" | "provisional" | "unsaved" | "saved";
  /** While the report is provisional: the members whose return would bring the keys back. */
  readonly #missingIds = new Set<string>();
  /** The members that were dead while every partition had all its replicas. */
  #replacedIds = new Set<string>();

  constructor(dataDir: string | undefined, logger: Logger, members: () => readonly GossipMember[]) {
    this.#members = members;
    this.#file = dataDir && resolve(dataDir, REPORT_FILE);
    this.#message = dataDir === undefined ? EPHEMERAL_MESSAGE : DURABLE_MESSAGE;
    this.#logger = logger;
    this.#state = this.#file !== undefined && existsSync(this.#file) ? "saved" : "none";

    for (const { message } of this.issues()) {
      logger.error({}, message);
    }
  }

  issues(): Issue[] {
    if (this.#state === "saved" && !existsSync(this.#file ?? "")) {
      this.#state = "none";
    }
    if (this.#state === "provisional") {
      const alive = this.#members().filter(({ state }) => state === "alive");
      alive.forEach(({ id }) => this.#missingIds.delete(id));
      this.#state = this.#missingIds.size === 0 ? "none" : "provisional";
    }
    if (this.#state === "none") {
      return [];
    }

    // Readiness shows issues without a token, so the message does not give the path.
    const dismissal =
      this.#state === "saved" ? `delete ${REPORT_FILE} in its data directory` : "restart the node";
    const message = `${this.#message}. Check them or import a backup, then ${dismissal}`;
    return [{ code: "data-loss", message }];
  }

  /** Call this periodically on an ephemeral node. `isHealthy` is asked only after a death. */
  observeHealth(isHealthy: () => boolean): void {
    const deadIds = this.#deadIds();
    const hasNewDeath = deadIds.some((id) => !this.#replacedIds.has(id));
    // A member that has returned has replicas again.
    const replacedIds =
      hasNewDeath && isHealthy() ? deadIds : deadIds.filter((id) => this.#replacedIds.has(id));
    this.#replacedIds = new Set(replacedIds);
  }

  /** Reports a loss in some partitions. Never rejects. */
  async record(partitions: number): Promise<void> {
    this.#logger.error({ partitions }, this.#message);
    if (this.#file === undefined) {
      const recentIds = this.#deadIds().filter((id) => !this.#replacedIds.has(id));
      recentIds.forEach((id) => this.#missingIds.add(id));

      const isFinal =
        recentIds.length === 0 ||
        this.#state === "unsaved" ||
        this.#missingIds.size > MAX_MISSING_MEMBERS;
      this.#state = isFinal ? "unsaved" : "provisional";
      if (isFinal) {
        this.#missingIds.clear();
      }
      return;
    }

    this.#state = "unsaved";
    try {
      await writeFile(this.#file, `${this.#message}. Delete this file to dismiss the report.\n`, {
        flush: true,
      });
      this.#state = "saved";
    } catch (error) {
      this.#logger.warn({ err: error }, `cannot write ${this.#file}`);
    }
  }

  #deadIds(): string[] {
    return this.#members()
      .filter(({ state }) => state === "dead")
      .map(({ id }) => id);
  }
}
