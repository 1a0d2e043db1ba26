// LevelDB reports its compactions only in its info log, which begins anew when it is opened.

/**
 * By cause: `flush` of the write buffer, `requested` by the store to reclaim space, in chunks, or
 * `level-<n>` if LevelDB found that level too large or too often read in vain.
 */
export type Compactions = Record<string, { count: number; writtenBytes: number }>;

export function parseCompactions(log: string): Compactions {
  const compactions: Compactions = {};
  const add = (cause: string, bytes: string | undefined) => {
    const total = (compactions[cause] ??= { count: 0, writtenBytes: 0 });
    total.count++;
    total.writtenBytes += Number(bytes);
  };

  // A request that finds nothing to compact says that it will stop at "(end)".
  const events = /Level-0 table #\d+: (\d+) bytes|Compacted \d+@(\d).* (\d+) bytes|will stop at '/g;
  let isRequested = false;
  for (const [, flushedBytes, level, compactedBytes] of log.matchAll(events)) {
    if (flushedBytes !== undefined) {
      add("flush", flushedBytes);
    } else if (level !== undefined) {
      add(isRequested ? "requested" : `level-${level}`, compactedBytes);
      isRequested = false;
    } else {
      isRequested = true;
    }
  }
  return compactions;
}
