// LevelDB skips damaged log records without a word, so an open that succeeds proves nothing. The
// burden of proof is reversed here: a database has lost data unless it can show that it has not.
//
// The database has a random id, and numbers its commits. Commit n adds a row for n and deletes the
// row for n - 1, so a missing commit leaves an extra row behind. Missing commits at the end leave
// no trace, so a *witness* outside the database records the id and the last commit number.
//
// A commit does not wait for the witness, which follows within 100 ms. It is exact after a clean
// shutdown, and a lower bound after a crash or a power failure. A torn write was never acknowledged
// and is beyond the witness, so it raises no alarm.
import { randomBytes } from "node:crypto";
import { clearTimeout, setTimeout } from "@dnd/async";
import { prependChecksum, verifyChecksum } from "../../checksum.ts";
import type { RowWrite } from "../../database.ts";
import {
  type DataLoss,
  parseId,
  type StorePosition,
  type WitnessStorage,
} from "../../model/position.ts";
import { type Level, ROW_ENCODING } from "../level.ts";
import { scanSnapshot } from "../scan.ts";

const ID_ROW = "c/id";
const COMMIT_PREFIX = "c/commit/";
const COMMIT_RANGE = { gte: COMMIT_PREFIX, lt: "c/commit0" };
const INVALID_ID = "invalid";
const EMPTY = Buffer.alloc(0);

/** Records are padded to this length, so that each overwrites the last within one disk sector. */
const RECORD_CHARACTERS = 160;

/** The delay from a commit to the write of the witness. Commits in between share that write. */
const SAVE_DELAY_MS = 50;

interface WitnessRecord extends StorePosition {
  /** Whether the commits were flushed to disk. */
  isFlushed: boolean;
  /** Marks a snapshot that has never been opened. Its rows still have the id of the original. */
  isCopy?: true | undefined;
}

/**
 * Returns the witness of a snapshot, with a new id that its first open stores. With the original's
 * id, a node could mistake the snapshot for the store that has all its acknowledged writes.
 */
export function witnessForCopy({ commit }: StorePosition): {
  position: StorePosition;
  record: Buffer;
} {
  const position = { id: createId(), commit, snapshot: 0 };
  return { position, record: encodeRecord({ ...position, isFlushed: true, isCopy: true }) };
}

/** Numbers the commits of a database, and detects that any of them are missing. */
export class Witness {
  readonly #storage: WitnessStorage | undefined;
  #record: WitnessRecord = { id: "", commit: 0, snapshot: 0, isFlushed: true };
  #state: "unknown" | "missing" | "stored" | "running" = "unknown";
  /** The commit rows that the database had when it was last checked. */
  #commitRows: string[] = [];
  #lastSave = Promise.resolve();
  #saveTimer: NodeJS.Timeout | undefined;

  /** @param storage without it, only a commit that is missing before another one is detected */
  constructor(storage: WitnessStorage | undefined) {
    this.#storage = storage;
  }

  get position(): StorePosition {
    const { id, commit, snapshot } = this.#record;
    return { id, commit, snapshot };
  }

  /** Whether damaged files have been changed, and the database has not been checked since. */
  get isInvalidated(): boolean {
    return this.#record.id === INVALID_ID;
  }

  /** Whether the database is a snapshot that has never been opened. */
  get isCopy(): boolean {
    return this.#record.isCopy === true;
  }

  /** Reads the record of the previous run. */
  async load(): Promise<void> {
    if (this.#storage === undefined) {
      return;
    }

    const payload = verifyChecksum(Buffer.from((await this.#storage.read()) ?? []));
    this.#state = payload === undefined ? "missing" : "stored";
    if (payload !== undefined) {
      this.#record = JSON.parse(payload.toString()) as WitnessRecord;
    }
  }

  /** Compares a database that has just been opened with the witness, and adopts its position. */
  async check(level: Level): Promise<DataLoss | undefined> {
    // Finish any pending write of the record first. If it ran after the position was adopted, it
    // would erase the evidence of a loss. As in `touch`, a failed write is safe to ignore.
    await (this.#saveTimer === undefined ? this.#lastSave.catch(() => undefined) : this.touch());

    const [idContent] = (await level.getMany([ID_ROW], ROW_ENCODING)) as (Buffer | undefined)[];
    const pages = await Array.fromAsync(scanSnapshot(level, COMMIT_RANGE, { isReadToEnd: true }));
    this.#commitRows = pages.flat().map(([name]) => name);

    const id = idContent?.toString() ?? "";
    const numbers = this.#commitRows.map((name) => Number(name.slice(COMMIT_PREFIX.length)) || 0);
    const commit = Math.max(0, ...numbers);

    const damage = this.#findDamage({ id, commit });
    // Blame unflushed writes only if the id has kept its origin. The id is flushed even with `sync:
    // false`, so another origin means corruption.
    const isSameOrigin = parseId(id).origin === parseId(this.#record.id).origin;
    const isUnflushed = this.#state === "stored" && !this.#record.isFlushed && isSameOrigin;
    this.#record = { ...this.#record, id: this.#record.isCopy ? this.#record.id : id, commit };

    if (isUnflushed) {
      const description = "it was not closed, and did not flush its writes";
      return { cause: "unflushed", description, lacksCommits: damage !== undefined };
    }
    return damage === undefined ? undefined : { cause: "corruption", description: damage };
  }

  /**
   * Gives a new or incomplete database a new id. Returns the rows that store the id, if it has
   * changed, to be flushed before the next `start()`.
   */
  renewIfNeeded(loss: DataLoss | undefined): RowWrite[] {
    const { id, isCopy } = this.#record;
    if (loss !== undefined || id === "") {
      this.#record.id = createId(loss?.cause === "unflushed" ? id : undefined);
    } else if (!isCopy) {
      return [];
    }

    return [
      ...this.#commitRows.map((name): RowWrite => ({ type: "del", name })),
      { type: "put", name: COMMIT_PREFIX + this.#record.commit, content: EMPTY },
      { type: "put", name: ID_ROW, content: Buffer.from(this.#record.id) },
    ];
  }

  /** Durably records the position of a checked database, and whether it flushes its commits. */
  async start({ isFlushed }: { isFlushed: boolean }): Promise<void> {
    this.#state = "running";
    this.#record = { ...this.#record, isFlushed, isCopy: undefined };
    await this.#save({ sync: true });
  }

  /** Records a clean shutdown, after all commits have been flushed. */
  async stop(): Promise<void> {
    if (this.#state === "running") {
      await this.start({ isFlushed: true });
    }
  }

  /**
   * Makes every `check()` report a loss until `renewIfNeeded()` is called. Call this before
   * repairing damaged files, so that a crash after the repair cannot hide the loss.
   */
  async invalidate(): Promise<void> {
    this.#record = { ...this.#record, id: INVALID_ID, isFlushed: true };
    await this.#save({ sync: true });
  }

  /** Returns the rows that must be part of the next commit. */
  nextCommitRows(): RowWrite[] {
    const { commit } = this.#record;
    return [
      { type: "del", name: COMMIT_PREFIX + commit },
      { type: "put", name: COMMIT_PREFIX + (commit + 1), content: EMPTY },
    ];
  }

  /**
   * Returns the rows that give this database the id and the next commit number of another. With the
   * same number, a saved claim about the new contents would also hold for a copy of the old.
   */
  successorRows({ id, commit }: StorePosition): RowWrite[] {
    return [
      { type: "del", name: COMMIT_PREFIX + this.#record.commit },
      { type: "put", name: COMMIT_PREFIX + (commit + 1), content: EMPTY },
      { type: "put", name: ID_ROW, content: Buffer.from(id) },
    ];
  }

  /** Counts a commit that has succeeded, and writes the record in the background. */
  recordCommit(): void {
    this.#record.commit++;
    this.#saveTimer ??= setTimeout(() => void this.touch(), SAVE_DELAY_MS).unref();
  }

  recordSequence(sequence: number): Promise<void> {
    this.#record.snapshot = Math.max(this.#record.snapshot, sequence);
    return this.touch();
  }

  /** Writes the record without flushing it. Never rejects. */
  async touch(): Promise<void> {
    // Ignoring a failure is safe. The previous record has a lower commit number, which cannot make
    // a complete database look damaged.
    await this.#save({ sync: false }).catch(() => undefined);
  }

  #findDamage({ id, commit }: { id: string; commit: number }): string | undefined {
    const witnessed = this.#record;
    const hasRecord = this.#state === "stored" || this.#state === "running";

    if (this.#state === "missing" && commit > 0) {
      return "its witness is missing or damaged";
    }
    if (hasRecord && commit < witnessed.commit) {
      return `it has only ${commit} of ${witnessed.commit} commits`;
    }
    if (this.#commitRows.length > 1 || (id === "" && commit > 0)) {
      return "some of its commits are missing";
    }
    const isOtherStore = hasRecord && id !== witnessed.id && !witnessed.isCopy;
    return isOtherStore ? "its id differs from that of its witness" : undefined;
  }

  /** Writes one record at a time, so that an older one cannot land last. */
  #save(options: { sync: boolean }): Promise<void> {
    clearTimeout(this.#saveTimer);
    this.#saveTimer = undefined;

    const write = async () => {
      await this.#storage?.write(encodeRecord(this.#record), options);
    };
    this.#lastSave = this.#lastSave.then(write, write);
    return this.#lastSave;
  }
}

/** Returns an id of a new origin, or the next generation of a previous id. */
function createId(previousId?: string): string {
  const random = randomBytes(12).toString("hex");
  const { origin, generation } = parseId(previousId ?? random);
  return `${origin}-${generation + 1}-${random}`;
}

function encodeRecord(record: WitnessRecord): Buffer {
  return prependChecksum(Buffer.from(JSON.stringify(record).padEnd(RECORD_CHARACTERS)));
}
