// Data that no replica can restore is lost for good, and an operator has to learn of it even if the
// node has restarted since. The report is therefore a file in the data directory, and the node
// lists an issue until the operator deletes that file.
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import type { Issue } from "@dnd/api";
import type { Logger } from "../options.ts";

const REPORT_FILE = "DATA-LOSS";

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
  #state: "none" | "unsaved" | "saved";

  constructor(dataDir: string | undefined, logger: Logger) {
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
    if (this.#state === "none") {
      return [];
    }

    // Readiness shows issues without a token, so the message does not give the path.
    const dismissal =
      this.#state === "saved" ? `delete ${REPORT_FILE} in its data directory` : "restart the node";
    const message = `${this.#message}. Check them or import a backup, then ${dismissal}`;
    return [{ code: "data-loss", message }];
  }

  /** Reports a loss in some partitions. Never rejects. */
  async record(partitions: number): Promise<void> {
    this.#logger.error({ partitions }, this.#message);
    this.#state = "unsaved";
    if (this.#file === undefined) {
      return;
    }

    try {
      await writeFile(this.#file, `${this.#message}. Delete this file to dismiss the report.\n`, {
        flush: true,
      });
      this.#state = "saved";
    } catch (error) {
      this.#logger.warn({ err: error }, `cannot write ${this.#file}`);
    }
  }
}
