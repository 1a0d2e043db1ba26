// A cluster in virtual time, behind a `fetch`. Its nodes share one store, with receipts and
// timestamps in their simplest form. A test decides what happens to each request on its way.
import {
  CLIENT_HEADER,
  type DndErrorCode,
  kindOf,
  versionAt,
  type WireOperation,
  type WireResult,
} from "@dnd/api";
import { setTimerSource, sleep } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import { createScriptedClient } from "../../_test_utils.ts";
import type { Client, ClientOptions } from "../../create_client.ts";
import type { FetchResponse } from "../runtime/http_client.ts";

/** The cluster's time when the virtual clock, and so the client's wall clock, shows 0. */
export const EPOCH_MS = 1_800_000_000_000;

export interface FakeRequest {
  host: string;
  method: string;
  path: string;
  /** The header `Dnd-Client`. */
  client: string | undefined;
  attempt: number | undefined;
  /** The parameter `r` or `w`, or `quorum` for a health check that asks for one. */
  level: string | null;
  /** Empty for a request that addresses no key, such as a health check. */
  ops: WireOperation[];
  sentAt: number;
  signal: AbortSignal;
}

/** Returns the error with which a node refuses an operation, if any. */
type Refuse = (operation: WireOperation) => WireResult | undefined;

/** Handles a request. `serve` runs it on the node. */
export type Fault = (
  serve: (refuse?: Refuse, options?: { isCutOff: boolean }) => FetchResponse,
  request: FakeRequest,
) => FetchResponse | Promise<FetchResponse>;

export const hang: Fault = () => new Promise(() => {});

export const crash: Fault = () =>
  Promise.reject(Object.assign(new Error("refused"), { code: "ECONNREFUSED" }));

export const loseResponse: Fault = (serve) => {
  serve();
  return Promise.reject(new Error("Connection reset"));
};

/** Runs a request after one delay, and responds after another. */
export function delay(beforeMs: number, afterMs = 0): Fault {
  return async (serve) => {
    await sleep(beforeMs);
    const response = serve();
    await sleep(afterMs);
    return response;
  };
}

/** Answers as a node without a majority does. */
export const cutOff: Fault = async (serve) => {
  await sleep(1);
  return serve(undefined, { isCutOff: true });
};

export function refusal(code: DndErrorCode, status = 409): WireResult {
  return { status, code, detail: code, outcome: "not-applied" };
}

export const NO_QUORUM: WireResult = refusal("quorum-unavailable", 503);

export function refuse(result: WireResult): Fault {
  return (serve) => serve(() => result);
}

export function isTagged({ timestamp, idempotencyKey }: WireOperation): boolean {
  return (timestamp ?? idempotencyKey) !== undefined;
}

export const refuseTags: Fault = (serve) =>
  serve((operation) => (isTagged(operation) ? refusal("outdated") : undefined));

/** Values are numbers. An increment stores its `by`, so that every value names one write. */
export class FakeCluster {
  /** By host. */
  faults: Record<string, Fault> = {};
  requests: FakeRequest[] = [];
  /** The writes that have taken effect, in order. */
  readonly applied: { key: string; value: number | undefined }[] = [];
  /** The hosts that send no `Dnd-Time`, because they cannot confirm their clocks. */
  hostsWithoutTime: string[] = [];
  /** Chooses the host of each request, as a proxy does. Default: that of the URL. */
  balance: ((request: FakeRequest) => string) | undefined;
  readonly #items = new Map<string, { value: number | undefined; timestamp: number }>();
  readonly #receipts = new Map<string | undefined, WireResult>();

  /** The requests on keys. */
  get calls(): FakeRequest[] {
    return this.requests.filter(({ ops }) => ops.length > 0);
  }

  /** The hosts of the requests on keys, such as `a b`. */
  get hosts(): string {
    return this.calls.map(({ host }) => host).join(" ");
  }

  get values(): (number | undefined)[] {
    return this.applied.map(({ value }) => value);
  }

  /** Stores a value as another client would, whose clock may be ahead. */
  write(key: string, value: number, leadMs = 0): void {
    this.#items.set(key, { value, timestamp: (EPOCH_MS + performance.now() + leadMs) * 1000 });
  }

  readonly fetch = async (url: string, init: RequestInit): Promise<FetchResponse> => {
    const request = parseRequest(new URL(url), init);
    request.host = this.balance?.(request) ?? request.host;
    if (request.path !== "/partitions") {
      this.requests.push(request);
    }
    const fault = this.faults[request.host] ?? delay(1);
    return fault((refuse, options) => this.#serve(request, refuse, options?.isCutOff), request);
  };

  #serve(request: FakeRequest, refuse?: Refuse, isCutOff = false): FetchResponse {
    const { host, path, level } = request;
    if (isCutOff && level === "quorum" && path !== "/batch") {
      return this.#respond(host, NO_QUORUM.status, NO_QUORUM);
    }
    const degraded = (isCutOff && !path.startsWith("/health") && level !== "one") || undefined;

    // A refusal skips the later operations of its key.
    const refusals = new Map<string, WireResult | undefined>();
    const results = request.ops.map((operation) => {
      const { key } = operation;
      if (isCutOff && kindOf(operation) === "update") {
        return NO_QUORUM;
      }
      const refused =
        refusals.get(key) ?? refuse?.(operation) ?? this.#checkTimestamp(operation, request);
      refusals.set(key, refused);
      return { ...(refused ?? this.#run(operation, request)), degraded };
    });

    const [result] = results;
    if (result === undefined || path === "/batch") {
      return this.#respond(host, 200, { results, items: [] }, { degraded });
    }
    const body = result.code === undefined ? this.#bodyOf(result) : result;
    return this.#respond(host, result.status, body, result);
  }

  #bodyOf({ encoding, value }: WireResult): unknown {
    return encoding === "base64" ? Number(atob(value as string)) : (value ?? null);
  }

  /** A run of writes is judged by its last timestamp. */
  #checkTimestamp({ key, timestamp }: WireOperation, { ops }: FakeRequest): WireResult | undefined {
    const last = Math.max(...ops.map((each) => (each.key === key ? (each.timestamp ?? 0) : 0)));
    const isSuperseded = timestamp !== undefined && last < (this.#items.get(key)?.timestamp ?? 0);
    return isSuperseded ? refusal("superseded") : undefined;
  }

  #run(operation: WireOperation, { attempt }: FakeRequest): WireResult {
    const { idempotencyKey } = operation;
    const result = this.#receipts.get(idempotencyKey) ?? this.#apply(operation);
    // A first send that changes nothing leaves no receipt.
    if (idempotencyKey !== undefined && (attempt !== 1 || result.code === undefined)) {
      this.#receipts.set(idempotencyKey, result);
    }
    return result;
  }

  #apply({ op, key, timestamp, ifNoneMatch, ...operation }: WireOperation): WireResult {
    const item = this.#items.get(key) ?? { value: undefined, timestamp: 0 };
    const existed = item.value !== undefined;
    if (op === "get") {
      const value = btoa(String(item.value));
      const found = { status: 200, etag: etagAt(item.timestamp), contentType: "application/json" };
      return existed ? { ...found, encoding: "base64", value } : refusal("not-found", 404);
    }
    if (ifNoneMatch !== undefined && existed) {
      return refusal("precondition-failed", 412);
    }

    // The version of an increment is derived from the one that it changes.
    const nextTimestamp = Math.max((EPOCH_MS + performance.now()) * 1000 - 1, item.timestamp + 1);
    const stored = timestamp ?? (op === "increment" ? item.timestamp : nextTimestamp);
    const value = op === "delete" ? undefined : Number(operation.by ?? operation.value);
    if (timestamp === undefined || timestamp > item.timestamp) {
      this.#items.set(key, { value, timestamp: stored });
      this.applied.push({ key, value });
    }
    return { status: 200, etag: etagAt(stored), existed, ...(op === "increment" && { value }) };
  }

  #respond(
    host: string,
    status: number,
    body: unknown,
    result: Partial<WireResult> = {},
  ): FetchResponse {
    const time = String(Math.floor(EPOCH_MS + performance.now()));
    const headers = new Map([
      ["content-type", "application/json"],
      ["dnd-node", host],
      ["dnd-time", this.hostsWithoutTime.includes(host) ? undefined : time],
      ["dnd-degraded", result.degraded && "true"],
      ["dnd-existed", String(result.existed)],
      ["dnd-replicas", "acked=2, required=2, replicas=3"],
      ["etag", result.etag],
    ]);
    const { buffer } = new TextEncoder().encode(JSON.stringify(body));
    return {
      status,
      headers: { get: (name) => headers.get(name) ?? null },
      body: null,
      arrayBuffer: () => Promise.resolve(buffer),
    };
  }
}

function etagAt(timestamp: number): string {
  return `"${versionAt(timestamp)}"`;
}

function parseRequest({ host, pathname: path, searchParams }: URL, init: RequestInit): FakeRequest {
  const { method = "GET", body, signal } = init;
  const headers = init.headers as Record<string, string>;
  const numberOf = (name: string) => Number(searchParams.get(name)) || undefined;
  const text = Buffer.from((body ?? "") as string).toString();
  const [, route, key] = path.split("/");

  let ops: WireOperation[] = [];
  if (route === "batch") {
    ops = (JSON.parse(text) as { ops: WireOperation[] }).ops;
  } else if (key !== undefined && route !== "health") {
    const isIncrement = route !== "kv";
    const operation = {
      op: isIncrement ? "increment" : method.toLowerCase(),
      key,
      value: text,
      by: isIncrement ? (numberOf("by") ?? 1) : undefined,
      ifNoneMatch: headers["if-none-match"],
      timestamp: numberOf("timestamp"),
      idempotencyKey: headers["idempotency-key"],
    };
    ops = [operation as WireOperation];
  }

  const attempt = numberOf("attempt");
  const sentAt = performance.now();
  const checkLevel = searchParams.has("quorum") ? "quorum" : null;
  const level = searchParams.get("r") ?? searchParams.get("w") ?? checkLevel;
  const client = headers[CLIENT_HEADER];
  return { host, method, path, client, attempt, level, ops, sentAt, signal: signal as AbortSignal };
}

/** Gives each test of the enclosing suite a virtual clock. */
export function useVirtualTime(): { readonly clock: Clock } {
  const fixture = {} as { clock: Clock };
  beforeEach(() => {
    setTimerSource(globalThis);
    fixture.clock = install({
      toFake: ["setTimeout", "clearTimeout", "setImmediate", "performance", "Date"],
      shouldClearNativeTimers: true,
    });
  });
  afterEach(() => {
    fixture.clock.uninstall();
    setTimerSource();
  });
  return fixture;
}

/** Advances the clock until a promise has settled. */
export async function settle<T>(clock: Clock, promise: Promise<T>): Promise<T> {
  let isSettled = false;
  void Promise.allSettled([promise]).then(() => (isSettled = true));
  for (let step = 0; step < 20_000 && !isSettled; step++) {
    await clock.nextAsync();
  }
  if (!isSettled) {
    throw new Error("The call has not settled");
  }
  return promise;
}

/** Creates a client of the nodes `a`, `b` and `c`, in that order. */
export function connectTo({ fetch }: FakeCluster, options: Partial<ClientOptions> = {}): Client {
  const urls = ["http://a", "http://b", "http://c"];
  return createScriptedClient({ urls, fetch, inOrder: true, ...options });
}
