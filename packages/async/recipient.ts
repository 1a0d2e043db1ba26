// A request sends several messages, and waits for enough of their outcomes. A promise for each
// message would cost more than the message, so its outcome is handed over by a plain call.

/** Takes the outcome of one message. */
export interface Recipient<Result> {
  /** Once this is false, a message that is still queued may be dropped. Default: true. */
  readonly isWaiting?: boolean;
  /** Is called once, possibly before the message's sender has returned. It must not throw. */
  receive(outcome: Result | Error): void;
}

/**
 * Sends one message, and returns its outcome as a promise.
 *
 * @param isWaiting tells whether the outcome is still needed. Default: it always is.
 * @example
 * ```ts
 * import { ask } from "@dnd/async";
 *
 * console.log(await ask<string>((to) => to.receive("pong"))); // pong
 * ```
 */
export function ask<Result>(
  send: (to: Recipient<Result>) => void,
  isWaiting?: () => boolean,
): Promise<Result> {
  return new Promise((resolve, reject) => send(new PromiseRecipient(resolve, reject, isWaiting)));
}

/** Hands the result or the error of a promise to a recipient. */
export function deliver<Result>(promise: Promise<Result>, to: Recipient<Result>): void {
  promise.then(
    (result) => to.receive(result),
    (error: unknown) => to.receive(toError(error)),
  );
}

export function toError(cause: unknown): Error {
  return cause instanceof Error ? cause : new Error(String(cause), { cause });
}

/** Settles a promise. */
export class PromiseRecipient<Result> implements Recipient<Result> {
  readonly #resolve: (result: Result) => void;
  readonly #reject: (error: Error) => void;
  readonly #isWaiting: (() => boolean) | undefined;

  constructor(
    resolve: (result: Result) => void,
    reject: (error: Error) => void,
    isWaiting: (() => boolean) | undefined,
  ) {
    this.#resolve = resolve;
    this.#reject = reject;
    this.#isWaiting = isWaiting;
  }

  get isWaiting(): boolean {
    return this.#isWaiting?.() !== false;
  }

  receive(outcome: Result | Error): void {
    if (outcome instanceof Error) {
      this.#reject(outcome);
    } else {
      this.#resolve(outcome);
    }
  }
}
