import { randomBytes } from "node:crypto";
import { closeSync, existsSync, fsync, openSync, rmSync, statSync, writeFileSync } from "node:fs";
import process from "node:process";
import { promisify } from "node:util";
import { invalidArgument } from "@dnd/api";
import { commitFile, PRIVATE_FILE_MODE } from "@dnd/store/directory";
import { fullDiskError, isFullDisk } from "../../snapshot/full_disk.ts";
import { print } from "./output.ts";
import { exitCodeOfSignal, TERMINATION_SIGNALS } from "../signals.ts";

/** One flush of a whole backup would hold up the commits of a node on the same disk. */
const FLUSH_BYTES = 16 * 1024 * 1024;

const DESCRIPTOR_PATH = /^\/(?:dev\/std(?:out|err)|(?:dev|proc\/self)\/fd\/\d+)$/;

/**
 * Writes to standard output for `-`. Otherwise it creates a file that other users cannot read, and
 * that appears under its name only once it is complete and flushed to disk.
 *
 * The content goes to `<file>.<random>.partial` first. That file is removed after an error or a
 * termination signal, so only a crash leaves it behind.
 */
export async function writeBackup<T>(
  file: string,
  produce: (write: (chunk: string | Uint8Array) => Promise<void>) => Promise<T>,
): Promise<T> {
  if (file === "-") {
    return produce((chunk) => print(chunk, { failOnClosedPipe: true }));
  }
  checkNewFile(file);

  const temporaryFile = `${file}.${randomBytes(4).toString("hex")}.partial`;
  const removeTemporaryFile = () => rmSync(temporaryFile, { force: true });

  async function create(): Promise<T> {
    // Open it synchronously, so that a signal's cleanup cannot run before the file exists.
    const descriptor = openSync(temporaryFile, "wx", PRIVATE_FILE_MODE);
    try {
      let unflushedBytes = 0;
      const result = await produce(async (chunk) => {
        writeFileSync(descriptor, chunk);
        unflushedBytes += chunk.length;
        if (unflushedBytes >= FLUSH_BYTES) {
          unflushedBytes = 0;
          await promisify(fsync)(descriptor);
        }
      });
      await promisify(fsync)(descriptor);
      await commitFile(temporaryFile, file, { overwrite: false });
      return result;
    } catch (error) {
      throw isFullDisk(error) ? fullDiskError(file) : error;
    } finally {
      closeSync(descriptor);
    }
  }
  return undoUnlessCompleted(create, removeTemporaryFile);
}

function checkNewFile(file: string): void {
  const refuse = (reason: string) =>
    invalidArgument(`Cannot write ${JSON.stringify(file)}: ${reason}`);
  if (file === "") {
    throw refuse("the name is empty. Choose another name");
  }
  if (!existsSync(file)) {
    return;
  }

  // `/dev/stdout` looks like a regular file if the output is redirected to one.
  const stats = statSync(file);
  if (DESCRIPTOR_PATH.test(file) || !(stats.isFile() || stats.isDirectory())) {
    throw refuse("it is a device or a pipe. Use - as the name to write to standard output");
  }
  throw refuse("the file exists. Choose another name");
}

/** Calls `undo` if the work fails, or if a termination signal ends the process meanwhile. */
export async function undoUnlessCompleted<T>(work: () => Promise<T>, undo: () => void): Promise<T> {
  const onSignal = (signal: NodeJS.Signals) => {
    undo();
    // Without its listener, raising the signal again terminates the process. The kernel ignores it
    // for the first process of a container, so exit with the code that a shell would report.
    process.off(signal, onSignal).kill(process.pid, signal);
    process.exit(exitCodeOfSignal(signal));
  };
  TERMINATION_SIGNALS.forEach((signal) => process.on(signal, onSignal));

  try {
    return await work();
  } catch (error) {
    undo();
    throw error;
  } finally {
    TERMINATION_SIGNALS.forEach((signal) => process.off(signal, onSignal));
  }
}
