// Ends the scans that an application has dropped, for which JavaScript runs no `finally` block. An
// open scan of a snapshot keeps its files on disk, so no space would be reclaimed.
import process from "node:process";
import { clearTimeout, setTimeout } from "@dnd/async";

/** A scan that is idle for this long causes a warning. It may never be garbage collected. */
const IDLE_WARNING_MS = 10_000;

/** What a guard holds open. It must not refer to the guard, which could then never be collected. */
interface Resources {
  pages: AsyncGenerator<unknown>;
  timer: ReturnType<typeof setTimeout>;
}

const droppedGuards = new FinalizationRegistry<Resources>(({ pages, timer }) => {
  clearTimeout(timer);
  // Ignore an error: the scan has no caller left, and the database reports its own failures.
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

  /** Stops the warning timer and the watch for a dropped scan. */
  [Symbol.dispose](): void {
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
