import { performance, resultWithin } from "@dnd/async";
import type { VersionedMap } from "@dnd/store";

/** How long a sample is reused. Measuring is expensive, as it inspects every file of the store. */
const MAX_SAMPLE_AGE_MS = 2_000;

/**
 * How long a status request waits for a measurement. Rebalancing relies on those requests, so a
 * slow disk must not make them time out.
 */
const MAX_WAIT_MS = 200;

type Disk = Pick<VersionedMap["disk"], "availableBytes" | "diskUsage" | "reserveBytes">;

/** The figures are absent if the store has no directory, or could not be measured. */
interface DiskSample {
  /** The size of the store's files. */
  diskUsedBytes?: number;
  /** The part of that size that is set aside for a full disk. */
  diskReserveBytes?: number;
  /** The free space for new values, excluding the headroom for compactions. */
  diskAvailableBytes?: number;
}

/** Measures the disk use of a store for its status, without blocking or failing that status. */
export class DiskSampler {
  readonly #disk: Disk;
  #latest: DiskSample = {};
  #measuredAt = -Infinity;
  #isMeasuring = false;

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Returns a recent sample, or the previous one while a measurement is in progress. */
  async sample(): Promise<DiskSample> {
    if (!this.#isMeasuring && performance.now() - this.#measuredAt > MAX_SAMPLE_AGE_MS) {
      // Wait only briefly. A slower measurement continues, and a later call returns its result.
      await resultWithin(this.#measure(), MAX_WAIT_MS);
    }
    return this.#latest;
  }

  async #measure(): Promise<void> {
    this.#isMeasuring = true;
    try {
      const diskUsedBytes = await this.#disk.diskUsage();
      const diskReserveBytes = await this.#disk.reserveBytes();
      const diskAvailableBytes = Math.floor(await this.#disk.availableBytes());
      const hasDirectory = Number.isFinite(diskAvailableBytes);
      this.#latest = hasDirectory ? { diskUsedBytes, diskReserveBytes, diskAvailableBytes } : {};
    } catch {
      // Omit the figures. Ignoring the error is safe, because the store reports disk failures.
      this.#latest = {};
    } finally {
      this.#measuredAt = performance.now();
      this.#isMeasuring = false;
    }
  }
}
