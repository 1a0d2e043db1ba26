// A log must never hold up the node. Its reader may stall: a pipe that is not read, a paused
// terminal, a frozen or full disk. Lines are therefore written from the thread pool, and are
// dropped once too many are waiting.
//
// `process.stderr` blocks on terminals and files, and pino's asynchronous destination blocks when
// the process exits.
import { write } from "node:fs";
import { promisify } from "node:util";
import { resultWithin, sleep } from "@dnd/async";

const MAX_WAITING_CHARACTERS = 1024 * 1024;
const RETRY_DELAY_MS = 10;
const CLOSE_TIMEOUT_MS = 500;

const writeAsync = promisify(write);

/** A destination for log lines that never blocks and never fails. */
export class LogOutput {
  /** Called with the number of lines that were dropped, once the output works again. */
  onRecovery: (droppedLines: number) => void = () => {};
  readonly #descriptor: number;
  #waiting = { text: "", lines: 0 };
  #draining: Promise<void> | undefined;
  #droppedLines = 0;
  #reportedLines = 0;
  #isClosed = false;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  get droppedLines(): number {
    return this.#droppedLines;
  }

  write(line: string): void {
    if (this.#waiting.text.length > MAX_WAITING_CHARACTERS) {
      this.#droppedLines++;
      return;
    }

    this.#waiting.text += line;
    this.#waiting.lines++;
    this.#draining ??= this.#drain();
  }

  /**
   * Gives the waiting lines a moment to be written, and drops the rest.
   *
   * @returns false if a thread is still blocked in a write
   */
  async close(): Promise<boolean> {
    await resultWithin(Promise.resolve(this.#draining), CLOSE_TIMEOUT_MS);
    this.#isClosed = true;
    await resultWithin(Promise.resolve(this.#draining), CLOSE_TIMEOUT_MS);
    return this.#draining === undefined;
  }

  async #drain(): Promise<void> {
    while (this.#waiting.lines > 0) {
      const { text, lines } = this.#waiting;
      this.#waiting = { text: "", lines: 0 };

      const isWritten = await this.#writeAll(Buffer.from(text));
      const unreportedLines = this.#droppedLines - this.#reportedLines;
      if (!isWritten) {
        this.#droppedLines += lines;
      } else if (unreportedLines > 0 && this.#waiting.text.length <= MAX_WAITING_CHARACTERS) {
        this.#reportedLines = this.#droppedLines;
        this.onRecovery(unreportedLines);
      }
    }
    this.#draining = undefined;
  }

  /** Returns false if the output has failed, for which there is nowhere to report the reason. */
  async #writeAll(bytes: Buffer): Promise<boolean> {
    let offset = 0;
    while (offset < bytes.length && !this.#isClosed) {
      try {
        offset += (await writeAsync(this.#descriptor, bytes, offset)).bytesWritten;
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== "EAGAIN") {
          return false;
        }
        await sleep(RETRY_DELAY_MS);
      }
    }
    return offset === bytes.length;
  }
}
