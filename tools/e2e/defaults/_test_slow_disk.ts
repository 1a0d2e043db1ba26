// Preloaded into a node. While the file `<data directory>.slow` exists, each commit first waits for
// the number of milliseconds in that file, as it would for a disk that is slow to flush.
import { existsSync, readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { ClassicLevel } from "classic-level";

interface Batch {
  _write: (options: object) => Promise<void>;
}

const DATA_DIR_FLAG = "--data-dir=";
const dataDirFlag = process.argv.find((arg) => arg.startsWith(DATA_DIR_FLAG));
const marker = `${dataDirFlag?.slice(DATA_DIR_FLAG.length)}.slow`;

const prototype = ClassicLevel.prototype as unknown as { _chainedBatch: (this: object) => Batch };
const createBatch = prototype._chainedBatch;

prototype._chainedBatch = function () {
  const batch = createBatch.call(this);
  const write = batch._write.bind(batch);
  batch._write = async (options) => {
    if (existsSync(marker)) {
      await setTimeout(Number(readFileSync(marker, "utf8")));
    }
    await write(options);
  };
  return batch;
};
