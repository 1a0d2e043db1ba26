import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import { expect } from "chai";
import { eventually, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { openSocket } from "../http/_test_utils.ts";
import { type RedisFixture, useRedisNodes } from "../redis/_test_utils.ts";

const SECRET = "Xk3v9QpL";
const KEY = `sess:${SECRET}`;

describe("What an operator sees of failed operations", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const startNode = useRedisNodes();
  let fixture: RedisFixture;
  let log: string;
  let directory: string;

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "dnd-outage-"));
    log = "";
    const write = (...line: unknown[]) => void (log += inspect(line, { depth: null }));
    const discard = () => undefined;
    const logger = { trace: discard, debug: discard, info: write, warn: write, error: write };
    const dataDir = join(directory, "node");
    fixture = await startNode({ http: {}, redisClusterPort: 0, profile: "local", dataDir, logger });
    await fixture.node.ready(GENEROUS_TIMEOUT);
  });

  afterEach(() => rm(directory, { recursive: true, force: true }));

  async function loseQuorum(): Promise<void> {
    const seeds = [fixture.node.gossipAddress];
    const peer = await startNode({ seeds, profile: "local", dataDir: join(directory, "peer") });
    await peer.node.ready(GENEROUS_TIMEOUT);
    await eventually(async () => {
      for (const { node } of [peer, fixture]) {
        expect((await node.cluster()).members).to.have.length(2);
        expect(await node.ring()).to.include({ health: "healthy", pendingPartitions: 0 });
      }
    });
    await peer.node.close();
  }

  async function countsOf(api: string): Promise<{ total: number; failed: number }> {
    return {
      total: await fixture.metric(`dnd_client_operations_total{api="${api}"}`),
      failed: await fixture.metric(`dnd_client_operation_failures_total{api="${api}"}`),
    };
  }

  async function request(path: string, body?: object): Promise<string> {
    const type = path === "/import" ? "application/x-ndjson" : "application/json";
    const post = { method: "POST", headers: { "Content-Type": type }, body: JSON.stringify(body) };
    return (await fetch(`http://${fixture.node.httpAddress}${path}`, body && post)).text();
  }

  it("logs the cause of failed requests and batch operations, but not for each", async () => {
    await loseQuorum();
    const batch = { ops: [{ op: "get", key: "a" }] };

    for (let count = 0; count < 5; count++) {
      expect(await request("/kv/a?r=quorum")).to.include('"status":503');
      expect(await request("/batch?r=quorum", batch)).to.include('"status":503');
    }

    expect(log.match(/(request|batch operation) failed: /g)).to.deep.equal([
      "request failed: ",
      "batch operation failed: ",
    ]);
  });

  it("counts no mistake of a client as a failure", async () => {
    const { node, connect } = fixture;
    const redis = connect();

    await redis.call("SET", KEY, "text");
    expect(await redis.call("HGET", KEY, "field")).to.include("WRONGTYPE");
    await redis.call("EVAL", "error('mistake')", "0");
    await request("/kv/missing");
    await request("/batch", { ops: [{ op: "get", key: "" }] });
    await Promise.allSettled([node.get(""), node.get(KEY, { signal: AbortSignal.abort() })]);

    expect(await countsOf("redis")).to.deep.equal({ total: 3, failed: 0 });
    expect(await countsOf("http")).to.deep.equal({ total: 2, failed: 0 });
    expect(await countsOf("embedded")).to.deep.equal({ total: 2, failed: 0 });
  });

  it("counts a call whose signal times out", async () => {
    const controller = new AbortController();
    const call = fixture.node.increment(KEY, { signal: controller.signal });
    controller.abort(new DOMException("Timed out", "TimeoutError"));
    await Promise.allSettled([call]);

    expect(await countsOf("embedded")).to.deep.equal({ total: 1, failed: 1 });
  });

  it("neither counts nor logs an error in the source of an import", async () => {
    function* readLines(): Generator<string> {
      yield JSON.stringify({ key: KEY, value: "1" });
      throw new Error(`Cannot convert ${KEY}`);
    }
    await Promise.allSettled([fixture.node.import(readLines())]);

    expect(log).not.to.include(SECRET);
    expect(await countsOf("embedded")).to.deep.equal({ total: 1, failed: 0 });
  });

  it("counts failures over HTTP, and names their key only to the client", async () => {
    await loseQuorum();
    const get = { op: "get", key: KEY };

    const [single, batch] = await Promise.all([
      request(`/kv/${KEY}?r=quorum`),
      request("/batch?r=quorum", { ops: [get, get, get] }),
      request(`/kv?prefix=${KEY}&r=quorum`),
      request("/import", { key: KEY, value: "1" }),
      request("/health/ready?quorum=true"),
    ]);

    expect(await countsOf("http")).to.deep.equal({ total: 6, failed: 6 });
    expect(single).to.include(KEY);
    expect(batch).to.include(KEY);
    expect(log).to.include("<sess:#").and.not.include(SECRET);
  });

  it("counts failures of the embedded API, and logs them without their key", async () => {
    await loseQuorum();
    const { node } = fixture;
    const get = { op: "get", key: KEY } as const;
    const selection = { prefix: KEY, r: "quorum" } as const;

    await Promise.allSettled([
      node.increment(KEY),
      node.batch([get, get], { r: "quorum" }),
      node.list(selection),
      node.entries(selection).next(),
      node.import([JSON.stringify({ key: KEY, value: "1" })]),
    ]);

    expect(await countsOf("embedded")).to.deep.equal({ total: 6, failed: 6 });
    expect(log).to.include("embedded call failed").and.not.include(SECRET);
  });

  it("counts failed Redis commands, scripts and transactions", async () => {
    await loseQuorum();
    const redis = fixture.connect();

    expect(await redis.call("GET", KEY)).to.include(KEY);
    await redis.call("EVAL", "return redis.pcall('INCR', KEYS[1])", "1", KEY);
    await redis.call("MULTI");
    await redis.call("INCR", KEY);
    await redis.call("EXEC");

    expect(await countsOf("redis")).to.deep.equal({ total: 4, failed: 3 });
    expect(log).to.include("<redis/0/sess:#d59eaecb>").and.not.include(SECRET);
  });

  it("counts CLUSTERDOWN, also for the slot map and for EXEC", async () => {
    await loseQuorum();
    // The port closes its connections when it notices the loss.
    const redis = await eventually(async () => {
      const client = fixture.connect(openSocket(fixture.node.redisClusterAddress ?? "off"));
      expect(await client.call("GET", KEY)).to.include("CLUSTERDOWN");
      return client;
    });
    const { failed } = await countsOf("redis");

    await redis.call("GET", KEY);
    await redis.call("CLUSTER", "SLOTS");
    await redis.call("MULTI");
    await redis.call("EXEC");

    expect(await countsOf("redis")).to.include({ failed: failed + 3 });
  });
});
