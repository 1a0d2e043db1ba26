// A scan of a snapshot keeps its files on disk, so no space is reclaimed while it is open. An
// application can drop an iterator without ending it, and JavaScript then runs no `finally` block.
import process from "node:process";
import { clearTimeout, setTimeout } from "@dnd/async";

/** The garbage collector may not run for a long time, or the iterator may still be referenced. */
const IDLE_WARNING_MS = 10_000;

/** What a guard holds open. It must not refer to the guard, which could then never be collected. */
interface Resources {
  pages: AsyncGenerator<unknown>;
  timer: ReturnType<typeof setTimeout>;
}

const droppedGuards = new FinalizationRegistry<Resources>(({ pages, timer }) => {
  clearTimeout(timer);
  // Nobody is left to receive an error, and the database reports its own failures.
  pages.return(undefined).catch(() => undefined);
});

/** Ends a scan if the generator that owns this guard is dropped, and warns if the scan is idle. */
export class ScanGuard {
  readonly #timer: Resources["timer"];

  constructor(pages: Resources["pages"], writer: { isClosed: boolean }) {
    this.#timer = startWarningTimer(writer);
    droppedGuards.register(this, { pages, timer: this.#timer }, this);
  }

  recordProgress(): void {
    this.#timer.refresh();
  }

  /** Must be called when the scan has ended. */
  release(): void {
    clearTimeout(this.#timer);
    droppedGuards.unregister(this);
  }
}

function startWarningTimer(writer: { isClosed: boolean }): Resources["timer"] {
  const timer = setTimeout(() => {
    // Clearing the timer keeps `refresh()` from starting it again, so a scan warns only once.
    clearTimeout(timer);
    if (!writer.isClosed) {
      process.emitWarning(
        `An iterator of entries() has been idle for ${IDLE_WARNING_MS / 1000} s, and the map ` +
          "cannot reclaim disk space until it ends. Use `for await`, call its return(), or pass " +
          "{ snapshot: false }",
        { code: "DND_IDLE_ITERATOR" },
      );
    }
  }, IDLE_WARNING_MS);
  return timer.unref();
}
