// Data that no replica can restore is lost for good, and an operator has to learn of it even if the
// node has restarted since. The report is therefore a file in the data directory, and the node
// lists an issue until the operator deletes that file.
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { resolve } from "node:path";
import type { Issue } from "@dnd/api";
import type { Logger } from "../options.ts";

const REPORT_FILE = "DATA-LOSS";

const MESSAGE =
  "This node's store was damaged, and no in-sync replica was left to restore it. Keys may be " +
  "missing, outdated or undeleted";

export class DataLossReport {
  /** Undefined for an ephemeral node. */
  readonly #file: string | undefined;
  readonly #logger: Logger;
  #state: "none" | "unsaved" | "saved";

  constructor(dataDir: string | undefined, logger: Logger) {
    this.#file = dataDir && resolve(dataDir, REPORT_FILE);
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
    const message = `${MESSAGE}. Check them or import a backup, then ${dismissal}`;
    return [{ code: "data-loss", message }];
  }

  /** Reports a loss in some partitions. Never rejects. */
  async record(partitions: number): Promise<void> {
    this.#logger.error({ partitions }, MESSAGE);
    this.#state = "unsaved";
    if (this.#file === undefined) {
      return;
    }

    try {
      await writeFile(this.#file, `${MESSAGE}. Delete this file to dismiss the report.\n`, {
        flush: true,
      });
      this.#state = "saved";
    } catch (error) {
      this.#logger.warn({ err: error }, `cannot write ${this.#file}`);
    }
  }
}
