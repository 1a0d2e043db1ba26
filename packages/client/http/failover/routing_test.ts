// Routing, and the rules of failover for a replica that is not the home, in virtual time.
import {
  BUCKETS_PER_PARTITION,
  DEFAULT_TIMEOUT_MS,
  hashKey,
  PARTITION_COUNT,
  type WireOperation,
} from "@dnd/api";
import { setTimerSource, sleep } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { createScriptedClient, rejectionOf, respond } from "../../_test_utils.ts";
import { type Client, type ClientOptions, createClient } from "../../create_client.ts";
import type { FetchResponse } from "../runtime/http_client.ts";

const HOSTS = ["a1", "b1", "a2", "b2", "a3", "b3"];
const PARTITIONS = Array.from({ length: PARTITION_COUNT }, (_, partition) => partition);
const POLL_INTERVAL_MS = 10_000;

const groupOf = (partition: number) => (partition % 2 === 0 ? "a" : "b");

function keysOf(group: string): [string, ...string[]] {
  const keys = Array.from({ length: 5_000 }, (_, index) => `key${index}`);
  const isInGroup = (key: string) =>
    groupOf(Math.floor(hashKey(key) / BUCKETS_PER_PARTITION)) === group;
  return keys.filter(isInGroup) as [string, ...string[]];
}

const [A, ...MORE_OF_A] = keysOf("a");
const [B, ...MORE_OF_B] = keysOf("b");

/** Answers in place of a node, unless it returns undefined. */
type Fault = (path: string) => Promise<FetchResponse> | FetchResponse | undefined;

const hang: Fault = () => new Promise(() => {});
const crash: Fault = () =>
  Promise.reject(Object.assign(new Error("refused"), { code: "ECONNREFUSED" }));
const overload: Fault = () => respond(429, { code: "too-many-requests" });
const noQuorum: Fault = () => respond(503, { code: "quorum-unavailable", outcome: "not-applied" });

function only(prefix: string, fault: Fault): Fault {
  return (path) => (path.startsWith(prefix) ? fault(path) : undefined);
}

function reporting(inSync: unknown, clusterId = "ours"): Fault {
  return only("/partitions", () => respond(200, { clusterId, inSync }));
}

describe("A client with several URLs", () => {
  let clock: Clock;
  let client: Client;
  let faults: Record<string, Fault>;
  let requests: URL[];

  async function fetch(text: string, { method, body }: RequestInit): Promise<FetchResponse> {
    const url = new URL(text);
    const { host, pathname } = url;
    requests.push(url);
    await sleep(pathname === "/batch" ? 10 : 1);

    const inSync = PARTITIONS.filter((partition) => host.startsWith(groupOf(partition)));
    const response = faults[host]?.(pathname) ?? reporting(inSync)(pathname);
    if (response !== undefined) {
      return response;
    }
    if (method === "GET" && pathname.startsWith("/kv/")) {
      return respond(404, { code: "not-found" });
    }
    const batch = ["/batch", "/transaction"].includes(pathname) ? (body as string) : "{}";
    const { ops = [] } = JSON.parse(batch) as { ops?: WireOperation[] };
    return respond(200, { items: [], results: ops.map(() => ({ status: 200, etag: '"1"' })) });
  }

  const calls = () => requests.filter(({ pathname }) => !/^\/(health|partitions)/.test(pathname));

  /** Waits for a call that has just been made, and returns the hosts of its requests. */
  async function hostsOf(call: Promise<unknown>): Promise<string> {
    let isSettled = false;
    void Promise.allSettled([call]).then(() => (isSettled = true));
    for (let step = 0; step < 10_000 && !isSettled; step++) {
      await clock.nextAsync();
    }
    await call;

    const hosts = calls().map(({ host }) => host);
    requests = [];
    return hosts.join(" ");
  }

  /** Makes a first call, which must not wait for the reports that it triggers. */
  async function connect(options: Partial<ClientOptions> = {}): Promise<void> {
    const urls = HOSTS.map((host) => `http://${host}`);
    client = createScriptedClient({
      urls,
      fetch,
      inOrder: true,
      consistency: "quorum",
      ...options,
    });
    expect(await hostsOf(client.get(B, { timeoutMs: 10 }))).to.equal("a1");
    await clock.tickAsync(100);
    // With its first write, the client learns that these nodes send no time, and so take no tags.
    await hostsOf(client.put(A, 0));
  }

  beforeEach(() => {
    setTimerSource(globalThis);
    clock = install({
      toFake: ["setTimeout", "clearTimeout", "setImmediate", "performance", "Date"],
      shouldClearNativeTimers: true,
    });
    faults = {};
    requests = [];
  });
  afterEach(async () => {
    await client.close();
    clock.uninstall();
  });

  const CALLS: [name: string, call: () => Promise<unknown>, host: string, levels: string][] = [
    ["get", () => client.get(B), "b1", "r=quorum"],
    ["put", () => client.put(B, 1), "b1", "w=quorum"],
    ["delete", () => client.delete(B), "b1", "w=quorum"],
    ["touch", () => client.touch(B), "b1", "w=quorum"],
    ["increment", () => client.increment(B), "b1", "w=quorum"],
    ["patch", () => client.patch(B, {}), "b1", "w=quorum"],
    ["update", () => client.update(B, () => 1), "b1", "r=quorum w=quorum"],
    ["a put at all", () => client.put(B, 1, { w: "all" }), "b1", "w=all"],
    ["a key of its home", () => client.get(A), "a1", "r=quorum"],
    ["a get at one", () => client.get(B, { r: "one" }), "a1", "r=one"],
    ["a put at 1", () => client.put(B, 1, { w: 1 }), "a1", "w=1"],
    ["an update at one", () => client.update(B, () => 1, { w: "one" }), "a1 b1", "r=quorum w=one"],
    ["list", () => client.list({ prefix: B }), "a1", "r=quorum"],
    ["entries", () => client.entries().next(), "a1", "r=quorum"],
    ["deletePrefix", () => client.deletePrefix(B), "a1", "r=quorum w=quorum"],
    ["batch", () => client.batch([{ op: "delete", key: B }]), "a1", "w=quorum r=quorum"],
  ];
  for (const [name, call, host, levels] of CALLS) {
    it(`sends ${name} to ${host}, with ${levels}`, async () => {
      await connect();

      // Only the requests matter, and these nodes cannot answer every kind.
      await Promise.allSettled([call(), clock.tickAsync(100)]);

      const sentLevels = calls().flatMap(({ search }) => search.match(/\b[rw]=\w+/g) ?? []);
      expect(sentLevels.join(" ")).to.equal(levels);
      expect([...new Set(calls().map((url) => url.host))]).to.have.members(host.split(" "));
    });
  }

  it("refuses any other level", async () => {
    await connect();
    expect(() => createClient({ urls: ["http://a1"], consistency: "all" as never })).to.throw(
      'Invalid consistency "all"',
    );
  });

  it("sends a transaction to a replica of its first key, or of a key that is contended", async () => {
    const [first, second, third] = MORE_OF_A as [string, string, string];
    const run = (...keys: string[]) =>
      hostsOf(client.transaction(keys.map((key) => ({ op: "put", key, value: 1 }))));
    await connect();
    expect([await run(A, B), await run(B, A)]).to.deep.equal(["a1", "b1"]);

    const contended = only("/transaction", () => {
      const result = { status: 200, etag: '"1"' };
      const response = respond(200, { results: [result, result] });
      (response.headers as Headers).set("dnd-contended", "true");
      return response;
    });
    faults = Object.fromEntries(HOSTS.map((host) => [host, contended]));
    await run(first, B);
    await run(second, B);

    for (const key of [first, second, third]) {
      expect(await run(key, B)).to.match(/^b\d$/);
    }
  });

  for (const w of [undefined, "one"] as const) {
    it(`meets other clients at one replica for a contended key only, at w=${w}`, async () => {
      const identified =
        (host: string): Fault =>
        (path) => {
          const inSync = PARTITIONS.filter((partition) => host.startsWith(groupOf(partition)));
          const response = respond(
            200,
            path === "/partitions" ? { clusterId: "ours", inSync } : { items: [] },
          );
          (response.headers as Headers).set("dnd-node", `id of ${host}`);
          if (path === `/increment/${B}`) {
            (response.headers as Headers).set("dnd-contended", "true");
          }
          return response;
        };
      faults = Object.fromEntries(HOSTS.map((host) => [host, identified(host)]));
      const meetingPoints = new Set<string>();

      for (const home of ["b1", "b2", "b3"]) {
        const urls = [home, ...HOSTS].map((host) => `http://${host}`);
        await using each = createScriptedClient({ urls, fetch, inOrder: true });
        expect(await hostsOf(each.increment(B, { w }))).to.equal(home);
        await clock.tickAsync(100);

        meetingPoints.add(await hostsOf(each.increment(B, { w })));
        expect(await hostsOf(each.increment(MORE_OF_B[0] as string, { w }))).to.equal(home);
        await clock.tickAsync(31_000);
        expect(await hostsOf(each.increment(B, { w }))).to.equal(home);
      }

      expect([...meetingPoints].join()).to.match(/^b\d$/);
    });
  }

  it("waits for a held lock at the same replica as other clients", async () => {
    const holding =
      (host: string): Fault =>
      (path) => {
        const report = { clusterId: "ours", inSync: PARTITIONS };
        const response = respond(200, path === "/partitions" ? report : { lockHolder: "rival" });
        (response.headers as Headers).set("dnd-node", `id of ${host}`);
        (response.headers as Headers).set("etag", '"1"');
        return response;
      };
    faults = Object.fromEntries(HOSTS.map((host) => [host, holding(host)]));
    const lastHosts = new Set<string | undefined>();

    for (const home of HOSTS) {
      const urls = [home, ...HOSTS].map((host) => `http://${host}`);
      await using each = createScriptedClient({ urls, fetch, inOrder: true });
      const refusal = rejectionOf(each.lock(B, { waitMs: 500 }));
      await clock.tickAsync(600);

      expect(await refusal).to.include({ code: "lock-held" });
      lastHosts.add(requests.at(-1)?.host);
    }

    expect(lastHosts.size).to.equal(1);
  });

  it("routes without an option, and splits its batches only by group", async () => {
    await connect({ consistency: undefined });
    const keys = [...MORE_OF_A.slice(0, 50), ...MORE_OF_B.slice(0, 50)];

    expect(await hostsOf(Promise.all(keys.map((key) => client.put(key, 1))))).to.equal("a1 b1");
  });

  for (const [name, options] of Object.entries({
    "at the level one": { consistency: "one" },
    "with a single URL": { urls: ["http://a1"] },
  } as const)) {
    it(`neither polls nor routes ${name}`, async () => {
      await connect(options);
      await clock.tickAsync(POLL_INTERVAL_MS);

      await Promise.all([client.get(B), clock.tickAsync(100)]);

      expect(requests.map(({ host }) => host)).to.deep.equal(["a1"]);
    });
  }

  it("contacts only its home if that has every partition, and routes once it has not", async () => {
    faults = { a1: reporting(PARTITIONS) };
    await connect();
    await clock.tickAsync(POLL_INTERVAL_MS);
    await Promise.all([client.get(B), clock.tickAsync(POLL_INTERVAL_MS)]);
    expect(requests.map(({ host }) => host)).to.deep.equal(["a1", "a1"]);
    expect(clock.countTimers()).to.equal(0);

    faults = {};
    await hostsOf(client.get(B).then(() => sleep(100)));

    expect(await hostsOf(client.get(B))).to.equal("b1");
  });

  for (const [name, fault] of Object.entries({
    "never arrives": only("/partitions", hang),
    "is refused": only("/partitions", () => respond(403, {})),
    "is malformed": reporting(7),
    "is from another cluster": reporting(PARTITIONS, "theirs"),
  })) {
    it(`routes nothing to a node whose report ${name}`, async () => {
      faults = { b1: fault };
      await connect();

      expect(await hostsOf(client.put(B, 1))).to.equal("b2");
    });
  }

  it("uses its home if no replica is among its URLs, or none is left", async () => {
    await connect({ urls: ["http://a1", "http://a2", "http://b1"] });
    faults = { b1: crash };

    expect(await hostsOf(client.put(B, 1))).to.equal("b1 a1");
    expect(await hostsOf(client.put(B, 2))).to.equal("a1");
  });

  for (const [name, fault] of Object.entries({ hang, crash, overload, noQuorum })) {
    it(`skips a replica until it passes its checks, and stays at its home: ${name}`, async () => {
      await connect();
      faults = { b1: fault };

      expect(await hostsOf(client.get(B))).to.equal("b1 b2");
      expect(await hostsOf(client.list())).to.equal("a1");
      await clock.tickAsync(3 * POLL_INTERVAL_MS);
      expect(await hostsOf(client.put(B, 1))).to.equal("b2");

      faults = {};
      await clock.tickAsync(POLL_INTERVAL_MS);
      // A call triggers the poll from which the client learns the replica's partitions again.
      await hostsOf(client.get(A).then(() => sleep(100)));
      expect(await hostsOf(client.put(B, 1))).to.equal("b1");
    });
  }

  it("leaves a hung replica although the caller gives up early, and repeats no untagged write", async () => {
    await connect();
    faults = { b1: hang };
    const controller = new AbortController();
    setTimeout(() => controller.abort(), 100);

    const write = rejectionOf(client.put(B, 1, { signal: controller.signal }));
    expect(await hostsOf(write.then(() => sleep(2_000)))).to.equal("b1");
    expect(await hostsOf(client.put(B, 2))).to.equal("b2");
  });

  it("sends a write to the next replica only after the previous write has ended", async () => {
    await connect();
    faults = { b1: hang };
    const first = rejectionOf(client.put(B, 1));
    await clock.tickAsync(DEFAULT_TIMEOUT_MS / 2);
    const second = client.put(B, 2);

    expect(await hostsOf(sleep(DEFAULT_TIMEOUT_MS / 2 - 10))).to.equal("b1");
    expect(await hostsOf(second)).to.equal("b2");
    expect(await first).to.include({ outcome: "unknown" });
  });

  it("stays with a replica if only one key fails, and reports that replica's answer", async () => {
    await connect();
    faults = Object.fromEntries(HOSTS.map((host) => [host, only(`/kv/${B}`, noQuorum)]));
    faults["a3"] = crash;
    const failure = rejectionOf(client.put(B, 1));

    expect(await hostsOf(failure)).to.match(/^b1 b2 b3 a1 a2/);
    expect(await failure).to.include({ code: "quorum-unavailable" });
    expect(await hostsOf(client.put(String(MORE_OF_B.at(-1)), 1))).to.equal("b1");
  });

  for (const [name, fault] of Object.entries({ overload, noQuorum })) {
    it(`keeps trying the replicas first after all have refused a call: ${name}`, async () => {
      await connect();
      faults = { b1: fault, b2: fault, b3: fault };
      expect(await hostsOf(client.put(B, 1))).to.equal("b1 b2 b3 a1");

      faults = {};

      expect(await hostsOf(client.put(B, 2))).to.equal("b1");
    });
  }

  it("stays with an overloaded replica that serves its calls, although all checks time out", async () => {
    await connect();
    faults = { b1: overload, b2: overload, b3: overload };
    await hostsOf(client.put(B, 1));
    const slowChecks = only("/health/", hang);
    faults = { b1: slowChecks, b2: slowChecks, b3: slowChecks };

    for (let count = 0; count < 40; count++) {
      expect(await hostsOf(client.put(B, count).then(() => sleep(200)))).to.equal("b1");
    }
  });

  for (const [name, changes, host] of [
    ["has fallen silent", { b1: hang }, "b2"],
    ["refuses the token", { b1: () => respond(401, { code: "unauthorized" }) }, "b2"],
    ["has handed its keys to the home", { a1: reporting(PARTITIONS), b1: hang }, "a2"],
  ] as const) {
    it(`learns from a poll that a replica ${name}`, async () => {
      await connect();
      faults = changes;
      await clock.tickAsync(POLL_INTERVAL_MS);
      await hostsOf(client.get(A).then(() => sleep(4_000)));

      faults = { ...changes, a1: hang };
      await hostsOf(client.get(A));

      expect(await hostsOf(client.put(B, 1))).to.equal(host);
    });
  }

  it("divides a backlog among the groups once their reports have arrived", async () => {
    faults = { a1: reporting(PARTITIONS) };
    await connect();
    await clock.tickAsync(POLL_INTERVAL_MS);
    faults = { b1: only("/batch", hang) };

    void Promise.allSettled(MORE_OF_B.map((key) => client.put(key, 1)));

    await hostsOf(client.put(A, 1, { timeoutMs: 400 }));
  });

  it("serves one group's calls while those of another fill the window of a hung node", async () => {
    await connect();
    faults = { b1: hang };
    const stuck = Promise.allSettled(MORE_OF_B.map((key) => client.put(key, 1)));

    await hostsOf(Promise.all(MORE_OF_A.map((key) => client.put(key, 1, { timeoutMs: 400 }))));

    expect(await hostsOf(stuck)).to.match(/^b2( b2)*$/);
  });
});
