// The protocol does not mark pipelines, so they are recognized by how they arrive: as a *burst* of
// requests that are buffered together. Whether other commands are running says little. A client
// that shares its connection among many callers always has some, and still has to be redirected.

/** Clients split only larger pipelines into several writes. */
const MIN_SPLIT_BYTES = 4096;

/** Tells the lone requests of a connection from those that may belong to a pipeline. */
export class PipelineDetector {
  #burstBytes = 0;
  #wasLastBurstLarge = false;

  /** Records the next request, and returns whether it has arrived alone. */
  record(
    requestBytes: number,
    { hasMoreInput, isWorking }: { hasMoreInput: boolean; isWorking: boolean },
  ): boolean {
    const mayContinuePipeline = this.#burstBytes > 0 || (this.#wasLastBurstLarge && isWorking);
    this.#burstBytes += requestBytes;
    if (hasMoreInput) {
      return false;
    }

    this.#wasLastBurstLarge = this.#burstBytes >= MIN_SPLIT_BYTES;
    this.#burstBytes = 0;
    return !mayContinuePipeline && !this.#wasLastBurstLarge;
  }
}
