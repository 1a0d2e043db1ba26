import { setTimerSource } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import type { Claim } from "./bulkhead.ts";
import { ClientRequest } from "./client_request.ts";
import { acquireFor, type ConcurrencyLimits, type OperationClass } from "./concurrency_limits.ts";

/** Runs work within the share that the gate would take for it. */
export async function runWithin<T>(
  limits: ConcurrencyLimits,
  operation: OperationClass,
  work: () => Promise<T>,
  options: Pick<Claim, "signal" | "isBlocked"> & { request?: ClientRequest },
): Promise<T> {
  const { request = new ClientRequest() } = options;
  const share = limits.shareOf(
    operation,
    { ...options, request, inputBytes: operation.bytes },
    request,
  );
  try {
    if (!share.bulkhead.tryAcquire(share)) {
      await acquireFor(request, share);
    }
    return await work();
  } finally {
    share.bulkhead.release(share);
  }
}

/** Gives each test of the enclosing suite a clock that only the test advances. */
export function useVirtualTime(): { readonly clock: Clock } {
  const fixture = {} as { clock: Clock };
  beforeEach(() => {
    setTimerSource(globalThis);
    fixture.clock = install({
      toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"],
      shouldClearNativeTimers: true,
    });
  });
  afterEach(() => {
    fixture.clock.uninstall();
    setTimerSource();
  });
  return fixture;
}
