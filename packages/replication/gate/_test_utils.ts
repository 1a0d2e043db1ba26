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
  const share = limits.shareOf(operation, { ...options, inputBytes: operation.bytes }, request);
  try {
    if (!share.bulkhead.tryAcquire(share)) {
      await acquireFor(request, share);
    }
    return await work();
  } finally {
    share.bulkhead.release(share);
  }
}
