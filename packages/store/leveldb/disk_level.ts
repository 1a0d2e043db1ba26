// abstract-level tracks its open iterators, snapshots and batches in one long-lived `Set`. That
// keeps many of them alive after they are closed, until a full garbage collection (see
// in_flight.ts in @dnd/async). Each has a native finalizer, so that collection would then block the
// event loop for as long as it takes to free all those of the last minutes.
import { InFlightMap } from "@dnd/async";
import { ClassicLevel } from "classic-level";

type Resource = Parameters<ClassicLevel["attachResource"]>[0];

/** A `ClassicLevel` that tracks its open resources itself, so closed ones are freed promptly. */
export class DiskLevel extends ClassicLevel {
  readonly #open = new InFlightMap<Resource, undefined>();
  /** The only entry in abstract-level's set. Closing it closes every open resource. */
  readonly #group: Resource = {
    close: () => this.#closeAll(),
    [Symbol.asyncDispose]: () => this.#closeAll(),
  };

  override attachResource(resource: Resource): void {
    this.#open.set(resource, undefined);
    // Attach the group every time. Closing the database detaches it, and a reopen may follow.
    super.attachResource(this.#group);
  }

  override detachResource(resource: Resource): void {
    this.#open.delete(resource);
  }

  async #closeAll(): Promise<void> {
    const closings = [...this.#open].map(async ([resource]) => {
      await resource.close();
      this.#open.delete(resource);
    });
    // Wait for every resource even if one fails.
    await Promise.allSettled(closings);
    await Promise.all(closings);
  }
}
