// A client that sends a write to further nodes until one of them has a final answer. Each request
// is a *send*, and the sends of a call carry the same *tag*: an idempotency key or a timestamp.
//
// It has the rules on which "exactly once" depends, and none of those by which a real client picks
// a node or limits its load. The caller decides where each send goes, and how late it is. Where a
// real client would settle for a degraded result, as with a spare tag, the outcome here is unknown.
import { DndError, idempotencyKeyInLane, kindOf, MAX_TAG_LEAD_MS, type RepeatTag } from "@dnd/api";
import type { TransactionOperation, WriteAck, WriteOperation } from "@dnd/replication";
import { tolerateFault } from "../cluster/errors.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { chance, pick, randomInt } from "../prng.ts";
import { MINUTE_MS, requestWithin, SECOND_MS, sleep } from "../virtual_time.ts";

const MAX_SENDS_PER_TAG = 5;
const MAX_TAGS_PER_CALL = 3;
const RESEND_CHANCE = 1 / 4;

/** How long a call still waits for its open sends after one has been refused. */
const WAIT_AFTER_REFUSAL_MS = 2 * SECOND_MS;

/** The errors that the state of the key causes. */
const STATE_ERRORS = ["precondition-failed", "not-found", "wrong-type", "overflow", "out-of-range"];

/** The limits of a random delay: a slow node, a paused one, and a send beyond the age limit. */
const DELAY_LIMITS_MS = [300, 300, 2 * SECOND_MS, 20 * SECOND_MS, 5 * MINUTE_MS];

export type RepeatableWrite = Exclude<WriteOperation, { op: "modify" }>;

type Request =
  | RepeatableWrite
  | ({ op: "transaction"; operations: readonly TransactionOperation[] } & RepeatTag);

type Response = WriteAck | unknown[];

/** The way of one send. A delay of `Infinity` loses the message. */
export interface Route {
  node: SimulatedNode;
  /** Default: 0. */
  requestDelayMs?: number;
  /** Default: 0. */
  responseDelayMs?: number;
}

interface ClientOptions {
  nextRoute: () => Route;
  /** How far the client's time is ahead of the time that the nodes report. Default: 0. */
  clockErrorMs?: number;
  /** Default: 100 ms. */
  hedgeDelayMs?: number;
  /** Whether it tells the nodes which send is the first. Default: true. */
  countsAttempts?: boolean;
  /**
   * Whether it uses `fetch`, which may make a send twice and report only the second answer. Every
   * write then gets an idempotency key, and no send is marked as the first. Default: false.
   */
  mayResend?: boolean;
  /** Whether a later idempotency key acknowledges those of ended calls. Default: false. */
  usesLanes?: boolean;
}

interface Lane {
  id: string;
  /** The time of its latest idempotency key. */
  timeMs: number;
}

interface WriteOptions {
  w: "quorum" | undefined;
  /** Applies to the call, and to each send from its arrival. Default: 10 s. */
  timeoutMs?: number | undefined;
}

interface Call {
  operation: Request;
  w: "quorum" | undefined;
  timeoutMs: number;
  endsAt: number;
  /** The lanes of its idempotency keys. */
  lanes: Lane[];
}

/** What the client knows about one send, or about all sends with one tag. */
type Answer =
  /** `unchanged` is a first send's report that it has changed nothing, and left no receipt. */
  | { kind: "final" | "unchanged"; result: Response | DndError }
  /** Neither has had an effect. `refused` stands for `outdated` and `superseded`. */
  | { kind: "refused" | "not-applied"; result: DndError }
  | { kind: "open" | "unknown" };

export class RepeatingClient {
  readonly #options: ClientOptions;
  /** For each send that is on its way to a node, the function that delivers it. */
  readonly #inTransit = new Set<() => Promise<void>>();
  /** The nodes' time minus the virtual time. Undefined while they advise against tags. */
  #timeOffsetMs: number | undefined;
  #lastTimestamp = 0;
  readonly #freeLanes: Lane[] = [];

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  /** @throws {DndError} whose outcome is `not-applied` only if no send can have an effect */
  async write(operation: RepeatableWrite, options: WriteOptions): Promise<WriteAck> {
    return (await this.#call(operation, options)) as WriteAck;
  }

  /** Like {@linkcode write}, for a transaction that writes. */
  async transact(
    operations: readonly TransactionOperation[],
    options: WriteOptions,
  ): Promise<unknown[]> {
    return (await this.#call({ op: "transaction", operations }, options)) as unknown[];
  }

  /** Delivers the sends that are late or lost, and waits until the nodes have executed them. */
  async deliverLateSends(): Promise<void> {
    await Promise.all([...this.#inTransit].map((deliver) => deliver()));
  }

  async #call(
    operation: Request,
    { w, timeoutMs = 10 * SECOND_MS }: WriteOptions,
  ): Promise<Response> {
    const call: Call = { operation, w, timeoutMs, endsAt: Date.now() + timeoutMs, lanes: [] };

    // While no send can have had an effect, start over with a new tag and a new first send.
    let answer = await this.#sendWithTag(call);
    for (let count = 1; count < MAX_TAGS_PER_CALL; count++) {
      if (answer.kind === "not-applied" && Date.now() < call.endsAt) {
        answer = await this.#sendWithTag(call);
      }
    }
    if (answer.kind === "refused") {
      answer = await this.#sendWithoutTag(call, this.#options.nextRoute());
    }

    this.#freeLanes.push(...call.lanes);

    if (!("result" in answer)) {
      throw new DndError("timeout", "No send has a final answer", { outcome: "unknown" });
    }
    if (answer.result instanceof DndError) {
      throw answer.result;
    }
    return answer.result;
  }

  /** Makes sends with one new tag, until their answers decide the call or its time is up. */
  async #sendWithTag(call: Call): Promise<Answer> {
    const {
      nextRoute,
      hedgeDelayMs = 100,
      countsAttempts = true,
      mayResend = false,
    } = this.#options;
    const firstRoute = nextRoute();
    const tag = this.#newTag(call, firstRoute.node);
    if (tag === undefined) {
      return this.#sendWithoutTag(call, firstRoute);
    }

    const tagged = { ...call, operation: { ...call.operation, ...tag } };
    const marksFirstSend = countsAttempts && !mayResend;
    const answers: Answer[] = [];
    let { endsAt } = call;
    let hedgeAt = 0;
    let onAnswer = () => {};

    while (true) {
      // A marked first send may have been superseded by its own twin, which another send can show.
      const isRefused = answers.some(
        (answer, index) =>
          answer.kind === "refused" &&
          !(index === 0 && marksFirstSend && answer.result.code === "superseded"),
      );
      const isWaiting = answers.some(({ kind }) => kind === "open");
      const maySend = !isRefused && answers.length < MAX_SENDS_PER_TAG;
      if (isRefused) {
        endsAt = Math.min(endsAt, Date.now() + WAIT_AFTER_REFUSAL_MS);
      }
      if (Date.now() >= endsAt || !(isWaiting || maySend)) {
        return { kind: "unknown" };
      }

      if (maySend && (!isWaiting || Date.now() >= hedgeAt)) {
        const attempt = answers.push({ kind: "open" });
        const route = attempt === 1 ? firstRoute : nextRoute();
        hedgeAt = Date.now() + attempt * hedgeDelayMs;
        const sending = mayResend
          ? this.#sendThroughFetch(tagged, route)
          : this.#send(tagged, route, countsAttempts ? attempt : undefined);
        void sending.then((answer) => {
          answers[attempt - 1] = answer;
          onAnswer();
        });
      }

      await new Promise<void>((resolve) => {
        onAnswer = resolve;
        setTimeout(resolve, Math.min(maySend ? hedgeAt : Infinity, endsAt) - Date.now());
      });
      const verdict = verdictOf(answers, mayResend);
      if (verdict !== undefined) {
        return verdict;
      }
    }
  }

  /** Makes the only send of a write that a second one could apply again. */
  #sendWithoutTag(call: Call, route: Route): Promise<Answer> {
    const timeout = sleep(call.endsAt - Date.now()).then((): Answer => ({ kind: "unknown" }));
    return Promise.race([this.#send(call, route), timeout]);
  }

  async #sendThroughFetch(call: Call, route: Route): Promise<Answer> {
    if (chance(RESEND_CHANCE)) {
      await this.#send(call, route);
    }
    return this.#send(call, route);
  }

  #send(call: Call, route: Route, attempt?: number): Promise<Answer> {
    const { node, requestDelayMs = 0, responseDelayMs = 0 } = route;
    return new Promise((resolve) => {
      const deliver = async () => {
        if (this.#inTransit.delete(deliver)) {
          const answer = await executeSend(node, call, attempt);
          runAfter(responseDelayMs, () => resolve(answer));
        }
      };
      this.#inTransit.add(deliver);
      runAfter(requestDelayMs, () => void deliver());
    });
  }

  /** Takes the time from a node if that is up. Returns undefined if there is no time for tags. */
  #newTag(call: Call, node: SimulatedNode): RepeatTag | undefined {
    const { clockErrorMs = 0, mayResend = false, usesLanes = false } = this.#options;
    if (node.isUp) {
      const time = node.replicator.coordinator.timeForTags;
      this.#timeOffsetMs = time === undefined ? undefined : time - Date.now();
    }
    if (this.#timeOffsetMs === undefined) {
      return undefined;
    }

    const now = Date.now() + this.#timeOffsetMs + clockErrorMs;
    const { operation } = call;
    if (operation.op === "transaction" || kindOf(operation) === "update" || mayResend) {
      return { idempotencyKey: usesLanes ? this.#keyInFreeLane(call, now) : idempotencyKeyAt(now) };
    }
    this.#lastTimestamp = Math.max(this.#lastTimestamp + 1, now * 1000 + randomInt(1000));
    return { timestamp: this.#lastTimestamp };
  }

  #keyInFreeLane(call: Call, now: number): string {
    const timeMs = Math.floor(now);
    const position = this.#freeLanes.findLastIndex((lane) => lane.timeMs < timeMs);
    const [free] = position < 0 ? [] : this.#freeLanes.splice(position, 1);
    const id = free?.id ?? randomLaneId();
    call.lanes.push({ id, timeMs });
    return idempotencyKeyInLane(id, timeMs);
  }
}

/** Returns a client with random habits and a clock that may be wrong, whose sends may be late. */
export function randomClient(nodes: () => readonly SimulatedNode[]): RepeatingClient {
  const randomDelayMs = () => randomInt(chance(1 / 5) ? pick(DELAY_LIMITS_MS) : 3);
  return new RepeatingClient({
    nextRoute: () => ({
      node: pick(nodes()),
      requestDelayMs: randomDelayMs(),
      responseDelayMs: randomDelayMs(),
    }),
    // The larger errors are at the edges of the window in which the nodes accept a tag.
    clockErrorMs: pick([0, 0, 0, 0, -500, 500, -119 * SECOND_MS, MAX_TAG_LEAD_MS]) + randomInt(50),
    countsAttempts: chance(3 / 4),
    mayResend: chance(1 / 4),
    usesLanes: chance(2 / 3),
  });
}

/** Returns a UUIDv7 with this time, in milliseconds since the Unix epoch. */
export function idempotencyKeyAt(timeMs: number): string {
  const hex = (value: number, length: number) => value.toString(16).padStart(length, "0");
  const time = hex(Math.floor(timeMs), 12);
  return `${time.slice(0, 8)}-${time.slice(8)}-7000-8000-${hex(randomInt(2 ** 32), 12)}`;
}

export function randomLaneId(): string {
  return randomInt(2 ** 32)
    .toString(16)
    .padStart(14, "0");
}

/** Returns what the answers to the sends with one tag prove, or undefined if nothing yet. */
function verdictOf(answers: readonly Answer[], mayResend: boolean): Answer | undefined {
  const find = (wanted: Answer["kind"]) => answers.find(({ kind }) => kind === wanted);
  const mayHaveEffect = mayResend || (find("open") ?? find("unknown")) !== undefined;
  if (mayHaveEffect) {
    // Every other answer describes only its own send, and may be due to the effect of another.
    return find("final");
  }
  return find("final") ?? find("unchanged") ?? find("refused") ?? find("not-applied");
}

async function executeSend(
  node: SimulatedNode,
  { operation, w, timeoutMs }: Call,
  attempt: number | undefined,
): Promise<Answer> {
  if (!node.isUp) {
    const result = new DndError("unavailable", `${node.id} is down`, { outcome: "not-applied" });
    return { kind: "not-applied", result };
  }

  const { replicator } = node;
  const request = requestWithin(timeoutMs, attempt);
  const { coordinator } = replicator;
  const { idempotencyKey } = operation;
  const response: Promise<Response> =
    operation.op === "transaction"
      ? coordinator.transact(operation.operations, { w, request, idempotencyKey })
      : coordinator.execute(operation, { w, request });
  const result = await response.catch((error: unknown) => {
    tolerateFault(error);
    return error instanceof DndError ? error : undefined;
  });
  const hasProcessEnded = !node.isUp || node.replicator !== replicator;
  if (result === undefined || hasProcessEnded) {
    return { kind: "unknown" };
  }

  const kindIfUnchanged = attempt === 1 ? "unchanged" : "final";
  if (!(result instanceof DndError)) {
    const isConditionalDelete =
      operation.op === "delete" && (operation.ifMatch ?? operation.ifNoneMatch) !== undefined;
    const isUnchanged = isConditionalDelete && !(result as WriteAck).existed;
    return { kind: isUnchanged ? kindIfUnchanged : "final", result };
  }
  if (STATE_ERRORS.includes(result.code)) {
    return { kind: kindIfUnchanged, result };
  }
  if (result.outcome !== "not-applied") {
    return { kind: "unknown" };
  }
  const isRefused = ["outdated", "superseded"].includes(result.code);
  return { kind: isRefused ? "refused" : "not-applied", result };
}

function runAfter(delayMs: number, action: () => void): void {
  if (delayMs < Infinity) {
    setTimeout(action, delayMs);
  }
}
