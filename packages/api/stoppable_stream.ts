// An asynchronous generator queues `return()` behind a pending `next()`. A consumer could therefore
// not leave a watch until one of its keys changed. These wrappers end the wait first.

/**
 * Opens a stream whose `return()`, `throw()` and disposal abort its signal. A pending `next()` then
 * resolves as done.
 */
export function openStoppable<T>(
  open: (signal: AbortSignal) => AsyncGenerator<T, void>,
  callerSignal: AbortSignal | undefined,
): AsyncGenerator<T, void> {
  const stop = new AbortController();
  const source = open(callerSignal ? AbortSignal.any([callerSignal, stop.signal]) : stop.signal);

  function endIfStopped(error: unknown): IteratorResult<T, void> {
    if (!stop.signal.aborted) {
      throw error;
    }
    return { done: true, value: undefined };
  }

  const stream: AsyncGenerator<T, void> = {
    next: () => source.next().catch(endIfStopped),
    return(value) {
      stop.abort();
      return source.return(value);
    },
    throw(error) {
      stop.abort();
      return source.throw(error);
    },
    [Symbol.asyncIterator]: () => stream,
    [Symbol.asyncDispose]: async () => void (await stream.return()),
  };
  return stream;
}

/**
 * Makes a stream a `Readable` too, where the runtime has those. When its destination closes,
 * `pipeline()` destroys a `Readable`, but goes on waiting for the next item of any other source.
 */
export function alsoAsReadable<T>(stream: AsyncGenerator<T, void>): AsyncGenerator<T, void> {
  const streams = globalThis.process?.getBuiltinModule?.("node:stream");
  return streams === undefined ? stream : Object.assign(streams.Readable.from(stream), stream);
}
