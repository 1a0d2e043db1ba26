import { execFile } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { promisify } from "node:util";
import { setTimerSource } from "@dnd/async";
import { type Clock, install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { nodeResponse, ScriptedNode } from "../../_test_utils.ts";
import { type Client, type ClientOptions, createClient } from "../../create_client.ts";

const urls = ["http://a", "http://b", "http://c"];

type Fault =
  | "refusing"
  | "silent"
  | "not-ready"
  | "slowly not-ready"
  | "failing calls"
  | "failing checks"
  | "cut off";

describe("NodeSelector", () => {
  let clock: Clock;
  let faults: Map<string, Fault>;
  /** The hosts that calls were sent to. */
  let hosts: string[];
  let checkCount: number;

  beforeEach(() => {
    setTimerSource(globalThis);
    clock = install({ toFake: ["setTimeout", "clearTimeout", "performance"] });
    faults = new Map();
    hosts = [];
    checkCount = 0;
  });
  afterEach(() => clock.uninstall());

  async function fetch(url: string, { body }: RequestInit): Promise<Response> {
    const { host, pathname } = new URL(url);
    const isCheck = pathname === "/health/ready";
    if (isCheck) {
      checkCount++;
    } else {
      hosts.push(host);
    }

    const fault = faults.get(host);
    if (fault === "refusing" || (fault === "failing calls" && !isCheck)) {
      throw Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
    }
    if (fault === "silent" || (fault === "cut off" && !isCheck)) {
      return new Promise(() => {});
    }
    if (fault === "slowly not-ready") {
      await new Promise((resolve) => setTimeout(resolve, 20_000));
    }
    if (
      fault?.endsWith("not-ready") ||
      fault === "cut off" ||
      (fault === "failing checks" && isCheck)
    ) {
      return nodeResponse({ code: "not-ready", outcome: "not-applied" }, { status: 503 });
    }
    if (isCheck) {
      return nodeResponse({ ready: true });
    }
    const { ops = [] } = JSON.parse(typeof body === "string" ? body : "{}") as {
      ops?: { op: string }[];
    };
    const results = ops.map(({ op }) =>
      op === "get" ? { status: 404, code: "not-found" } : { status: 200, etag: '"1"' },
    );
    return nodeResponse({ items: [], results }, { headers: { etag: '"1"' } });
  }

  function connect(options: Partial<ClientOptions> = {}): Client {
    return createClient({ urls, fetch, ...options });
  }

  async function hostsOf(...calls: (() => Promise<unknown>)[]): Promise<string> {
    hosts = [];
    await Promise.all(calls.map((call) => call()));
    return hosts.join("");
  }

  /** Returns a client whose home, a, has just recovered, and that has written `away` through b. */
  async function failOver(): Promise<Client> {
    const client = connect({ inOrder: true });
    faults.set("a", "refusing");
    await client.put("away", 1);
    faults.clear();
    return client;
  }

  it("spreads clients evenly, and keeps all calls of each on one node", async () => {
    const homes: string[] = [];
    for (let index = 0; index < 30; index++) {
      const client = connect({ urls: index % 2 === 0 ? urls : urls.toReversed() });
      const used = await hostsOf(
        () => client.put("k", 1),
        () => client.list(),
        () => client.batch([{ op: "get", key: "k" }]),
      );
      homes.push(used);
    }

    const counts = ["aaa", "bbb", "ccc"].map(
      (home) => homes.filter((each) => each === home).length,
    );
    expect(counts).to.deep.equal([10, 10, 10]);
  });

  it("sends administrative calls to the first URL", async () => {
    expect(await hostsOf(...urls.map(() => () => connect().metrics()))).to.equal("aaa");
  });

  for (const fault of ["refusing", "silent", "not-ready"] as const) {
    it(`sends a ${fault} home no calls until it has recovered`, async () => {
      const client = await failOver();
      faults.set("a", fault);
      await clock.tickAsync(30_000);
      expect(await hostsOf(() => client.get("k"))).to.equal("b");

      faults.clear();
      await clock.tickAsync(5_000);
      expect(await hostsOf(() => client.get("k"))).to.equal("a");
    });
  }

  for (const fault of ["refusing", "silent", "not-ready"] as const) {
    it(`becomes ready on another node if the home is ${fault}, and returns later`, async () => {
      const client = connect({ inOrder: true });
      faults.set("a", fault).set("b", "not-ready");
      // If each of these calls moved the client on, it would end up where it started.
      await Promise.all([...urls.map(() => client.ready()), clock.tickAsync(10_000)]);
      expect(await hostsOf(() => client.get("k"))).to.equal("c");

      faults.clear();
      await clock.tickAsync(5_000);
      expect(await hostsOf(() => client.get("k"))).to.equal("a");
    });
  }

  const waitingCalls: [string, (client: Client) => Promise<unknown>, string][] = [
    ["a quorum write", (client) => client.put("k", 1, { w: "quorum" }), "b"],
    ["a quorum list", (client) => client.list({ r: "quorum" }), "b"],
    ["an update", (client) => client.increment("k"), "b"],
    ["a write at w=one", (client) => client.put("k", 1), "a"],
  ];
  for (const [name, call, host] of waitingCalls) {
    it(`${host === "a" ? "keeps" : "leaves"} a cut-off home while ${name} waits`, async () => {
      await using client = connect({ inOrder: true, autoBatch: false });
      faults.set("a", "cut off");
      void Promise.allSettled([call(client)]);
      await new Promise(setImmediate);
      await clock.tickAsync(600);
      faults.clear();

      expect(await hostsOf(() => client.list())).to.equal(host);
    });
  }

  it("stays on an unready home while no other node is ready", async () => {
    const client = connect({ inOrder: true });
    faults.set("a", "not-ready").set("b", "silent").set("c", "not-ready");
    const ready = client.ready({ timeoutMs: 60_000 }).then(() => "ready");
    await clock.tickAsync(300);
    faults.delete("a");

    expect(await Promise.race([ready, clock.tickAsync(2_000)])).to.equal("ready");
    expect(await hostsOf(() => client.get("k"))).to.equal("a");
  });

  it("returns at once if ready() finds the stand-in unready", async () => {
    const client = await failOver();
    faults.set("b", "failing checks");
    await Promise.all([client.ready(), clock.tickAsync(500)]);

    expect(await hostsOf(() => client.get("k"))).to.equal("a");
  });

  it("stays on a stand-in that a call has found while ready() waited for the home", async () => {
    const client = connect({ inOrder: true });
    faults.set("a", "slowly not-ready");
    const ready = client.ready({ timeoutMs: 60_000 });
    faults.set("a", "refusing");
    await client.put("away", 1);
    await Promise.all([ready, clock.tickAsync(21_000)]);

    expect(await hostsOf(() => client.get("away"))).to.equal("b");
  });

  it("returns later if ready() finds that the home has relapsed", async () => {
    const client = await failOver();
    await clock.tickAsync(5_000);
    faults.set("a", "not-ready");
    await client.ready();
    faults.clear();

    await clock.tickAsync(5_000);
    expect(await hostsOf(() => client.get("k"))).to.equal("b");
    await clock.tickAsync(5_000);
    expect(await hostsOf(() => client.get("k"))).to.equal("a");
  });

  it("starts its checks over if the home fails just after ready() has returned to it", async () => {
    const client = await failOver();
    await clock.tickAsync(2_100);
    faults.set("b", "failing checks");
    await Promise.all([client.ready(), clock.tickAsync(200)]);
    faults.set("a", "failing calls");
    expect(await hostsOf(() => client.get("k"))).to.equal("ab");

    await clock.tickAsync(5_000);
    expect(await hostsOf(() => client.get("k"))).to.equal("b");
  });

  it("resolves concurrent calls of ready() without waiting for a silent node", async () => {
    const client = connect({ inOrder: true });
    faults.set("a", "not-ready").set("c", "silent");
    const ready = Promise.all([client.ready(), client.ready()]).then(() => "ready");

    expect(await Promise.race([ready, clock.tickAsync(1_000)])).to.equal("ready");
  });

  it("returns after many relapses, even if it makes no call meanwhile", async () => {
    const client = await failOver();
    faults.set("a", "failing calls");
    for (let relapse = 0; relapse < 4; relapse++) {
      await clock.tickAsync(40_000);
      expect(await hostsOf(() => client.get("k"))).to.equal("ab");
    }
    faults.clear();
    await clock.tickAsync(130_000);

    expect(await hostsOf(() => client.get("k"))).to.equal("a");
  });

  it("pauses its writes when it returns, and keeps the order of a key", async () => {
    const client = await failOver();
    await clock.tickAsync(4_050);

    const used = hostsOf(
      () => client.put("away", 2),
      () => client.get("away"),
    );
    await new Promise(setImmediate);
    expect(hosts).to.deep.equal([]);
    await clock.tickAsync(100);
    expect(await used).to.equal("a");
  });

  it("returns ever more rarely to a home that passes checks but fails calls", async () => {
    const client = await failOver();
    faults.set("a", "failing calls");
    hosts = [];
    for (let second = 0; second < 120; second++) {
      await clock.tickAsync(1_000);
      await client.get("k");
    }

    expect(hosts.filter((host) => host === "a")).to.have.length(4);
  });

  for (const timeoutMs of [300, 1_000, 3_000, 10_000]) {
    it(`moves a read past two silent nodes within ${timeoutMs} ms`, async () => {
      faults.set("a", "silent").set("b", "silent");
      const read = connect({ inOrder: true }).list({ timeoutMs });

      await Promise.all([read, clock.tickAsync(timeoutMs)]);
    });
  }

  it("moves a short read from a node that hangs just after passing a check", async () => {
    const client = connect({ inOrder: true });
    faults.set("a", "not-ready");
    await client.ready();
    faults.set("b", "silent");

    await Promise.all([client.list({ timeoutMs: 500 }), clock.tickAsync(500)]);
  });

  it("moves a read from a silent node, although a proxy forwards no checks", async () => {
    faults.set("a", "silent");
    const client = connect({
      inOrder: true,
      fetch: async (url, init) =>
        url.includes("/health/") ? new Response("Not found", { status: 404 }) : fetch(url, init),
    });

    await Promise.all([client.list(), clock.tickAsync(10_000)]);
  });

  it("stops checking while it is unused, and resumes with the next call", async () => {
    const client = await failOver();
    faults.set("a", "refusing");
    await clock.tickAsync(600_000);
    expect(checkCount).to.equal(30);

    faults.clear();
    await client.get("k");
    await clock.tickAsync(5_000);
    expect(await hostsOf(() => client.get("k"))).to.equal("a");
  });
});

describe("The header Dnd-Client", () => {
  it("is omitted with inOrder, so that a proxy keeps successive commands on one node", async () => {
    const server = createServer(({ headers }, response) =>
      response.setHeader("dnd-node", "a").end(headers["dnd-client"]),
    );
    await once(server.listen(0, "127.0.0.1"), "listening");
    const urls = [`http://127.0.0.1:${(server.address() as AddressInfo).port}`];
    await using command = createClient({ urls, inOrder: true });
    await using application = createClient({ urls });

    const ids = await Promise.all([command.metrics(), application.metrics()]).finally(() =>
      server.close(),
    );

    expect(ids.map(Boolean)).to.deep.equal([false, true]);
  });
});

describe("Clients whose home is silent", () => {
  it("let the process exit without being closed @slow", async () => {
    const [home, standIn] = [await ScriptedNode.start(), await ScriptedNode.start()];
    home.respond(() => {});
    const script = `
      import { createClient } from "${import.meta.resolve("../../mod.js")}";
      const urls = ["${home.url}", "${standIn.url}"];
      for (let count = 0; count < 3; count++) {
        await createClient({ urls, inOrder: true, timeoutMs: 3000 }).get("k");
      }`;

    const args = ["--input-type=module", "--eval", script];
    await promisify(execFile)(process.execPath, args, { timeout: 45_000 }).finally(() =>
      Promise.all([home.stop(), standIn.stop()]),
    );

    expect(home.requests).to.include("GET /health/ready?quorum=true");
  });
});
