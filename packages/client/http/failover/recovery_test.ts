// The table of failover, continued: faults under a load that arrives at a fixed rate. A client that
// waits for each reply sends less while it is slow, which hides a backlog that feeds itself
// (Bronson et al., "Metastable Failures in Distributed Systems", HotOS 2021).
import {
  type CallOptions,
  DEFAULT_TIMEOUT_MS,
  PARTITION_COUNT,
  type WireOperation,
} from "@dnd/api";
import { setTimerSource, sleep } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { createScriptedClient, respond } from "../../_test_utils.ts";
import type { Client, ClientOptions } from "../../create_client.ts";
import type { FetchResponse } from "../runtime/http_client.ts";

const FAULT_STARTS_AT = 5_000;
const FAULT_ENDS_AT = FAULT_STARTS_AT + DEFAULT_TIMEOUT_MS + 1_000;
const RECOVERED_AT = FAULT_ENDS_AT + DEFAULT_TIMEOUT_MS;
const LOAD_ENDS_AT = RECOVERED_AT + 20_000;

const FAULTS = ["a hang", "a crash", "an overload", "a lost quorum", "a tenfold load"] as const;
type Fault = (typeof FAULTS)[number];

interface Load {
  intervalMs: number;
  /** How long a healthy node takes for a request. */
  responseMs: number;
  call: (client: Client, count: number, options: CallOptions) => Promise<unknown>;
}

const LOADS: Record<string, Load> = {
  "a heartbeat": {
    intervalMs: 1_000,
    responseMs: 5,
    call: (client, count, options) => client.put("hot", count, options),
  },
  "writes of one key that keep up only in batches": {
    intervalMs: 200,
    responseMs: 900,
    call: (client, count, options) => client.put("hot", count, options),
  },
  "large writes of one key": {
    intervalMs: 500,
    responseMs: 100,
    call: (client, count, options) => client.put("hot", String(count).padEnd(20_000), options),
  },
  "reads and writes of hot and new keys": {
    intervalMs: 200,
    responseMs: 100,
    call(client, count, options) {
      const key = count % 3 === 0 ? `new/${count}` : "hot";
      return count % 2 === 0 ? client.get(key, options) : client.put(key, count, options);
    },
  },
};

const TIMEOUTS: Record<string, () => CallOptions> = {
  "the default timeout": () => ({}),
  "a signal"() {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), 3_000);
    return { signal: controller.signal };
  },
};

function isDuringFault(): boolean {
  return performance.now() >= FAULT_STARTS_AT && performance.now() < FAULT_ENDS_AT;
}

/** Nodes that store nothing. The fault strikes the one named `a`. */
function createNodes(fault: Fault, { responseMs }: Pick<Load, "responseMs">) {
  const requests: { host: string; at: number }[] = [];
  /** The values that were sent for the hot key and not refused, in the order of their arrival. */
  const written: number[] = [];
  const missing = { status: 404, code: "not-found" };

  async function fetch(url: string, { method = "", body }: RequestInit): Promise<FetchResponse> {
    const { host, pathname } = new URL(url);
    const active = host === "a" && isDuringFault() ? fault : undefined;
    if (pathname === "/partitions") {
      const length = host === "no-replica" ? 0 : PARTITION_COUNT;
      return respond(200, {
        clusterId: "ours",
        inSync: Array.from({ length }, (_, index) => index),
      });
    }
    requests.push({ host, at: performance.now() });
    if (active === "a crash") {
      throw Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
    }
    if (active === "an overload") {
      return respond(429, { code: "too-many-requests" });
    }
    if (active === "a lost quorum") {
      return respond(503, { code: "quorum-unavailable", outcome: "not-applied" });
    }

    const text = Buffer.from((body ?? "") as string).toString();
    const { ops } =
      pathname === "/batch"
        ? (JSON.parse(text) as { ops: WireOperation[] })
        : { ops: [{ op: method.toLowerCase(), key: pathname.slice("/kv/".length), value: text }] };
    const writes = ops.filter(({ op, key }) => op === "put" && key === "hot");
    written.push(...writes.map(({ value }) => Number(value)));

    await sleep(responseMs + (active === "a hang" ? FAULT_ENDS_AT - performance.now() : 0));
    const results = ops.map(({ op }) => (op === "get" ? missing : { status: 200, etag: '"1"' }));
    const isGet = method === "GET" && pathname.startsWith("/kv/");
    return isGet ? respond(404, missing) : respond(200, { results });
  }
  return { fetch, requests, written };
}

async function expectRecovery(
  clock: Clock,
  { fault, load, options }: { fault: Fault; load: Load; options: ClientOptions },
  optionsOfCall: () => CallOptions,
): Promise<void> {
  const { fetch, requests, written } = createNodes(fault, load);
  await using client = createScriptedClient({ ...options, fetch, inOrder: true });
  const latenciesMs: Promise<number>[] = [];

  for (let count = 0; performance.now() < LOAD_ENDS_AT; count++) {
    const startedAt = performance.now();
    const latencyMs = load.call(client, count, optionsOfCall()).then(
      () => performance.now() - startedAt,
      () => Infinity,
    );
    if (startedAt >= RECOVERED_AT) {
      latenciesMs.push(latencyMs);
    }
    const isSurge = fault === "a tenfold load" && isDuringFault();
    await clock.tickAsync(load.intervalMs / (isSurge ? 10 : 1));
  }
  await clock.tickAsync(2 * DEFAULT_TIMEOUT_MS);

  const slowestMs = Math.max(...(await Promise.all(latenciesMs)));
  expect(slowestMs, "the slowest call, or a failed one").to.be.below(3 * load.responseMs);
  expect(written).to.deep.equal([...new Set(written)].sort((a, b) => a - b));
  expect(requests.filter(({ host, at }) => at >= RECOVERED_AT && host !== "a")).to.deep.equal([]);
  expect(clock.countTimers(), "the timers that are left").to.equal(0);
}

const URLS = ["http://a", "http://b", "http://c"];

for (const [name, options] of Object.entries<ClientOptions>({
  "with one URL": { urls: URLS.slice(0, 1) },
  "with three URLs": { urls: URLS },
  "that routes to its home": { urls: URLS, consistency: "quorum" },
  "that routes to another node": { urls: ["http://no-replica", ...URLS], consistency: "quorum" },
})) {
  describe(`A client ${name}, under a load at a fixed rate`, () => {
    let clock: Clock;

    beforeEach(() => {
      setTimerSource(globalThis);
      clock = install({
        toFake: ["setTimeout", "clearTimeout", "setImmediate", "performance", "Date"],
        shouldClearNativeTimers: true,
      });
    });
    afterEach(() => clock.uninstall());

    it("sheds only the excess writes of a key that is read and written too often", async () => {
      const { fetch, written } = createNodes("a tenfold load", { responseMs: 250 });
      await using client = createScriptedClient({ ...options, fetch, inOrder: true });

      // A write waits for the read before it, so four of every five have time to run.
      for (let count = 0; count < 400; count++) {
        void Promise.allSettled([client.get("hot"), client.put("hot", count)]);
        await clock.tickAsync(200);
      }
      await clock.tickAsync(DEFAULT_TIMEOUT_MS);

      expect(written.filter((count) => count >= 300).length).to.be.above(70);
    });

    for (const fault of FAULTS) {
      for (const [loadName, load] of Object.entries(LOADS)) {
        for (const [timeoutName, optionsOfCall] of Object.entries(TIMEOUTS)) {
          it(`recovers from ${fault}, with ${loadName} and ${timeoutName}`, () =>
            expectRecovery(clock, { fault, load, options }, optionsOfCall));
        }
      }
    }
  });
}
