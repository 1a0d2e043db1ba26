import assert from "node:assert/strict";
import { expect } from "chai";
import { eventually, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { Credentials } from "../access/credentials.ts";
import { openSocket } from "../http/_test_utils.ts";
import { DRAIN_TIMEOUT_MS } from "../limits/client_port.ts";
import { createNode } from "../node/create_node.ts";
import { type Logger, resolveNodeOptions } from "../options.ts";
import { encode, RawClient, useRedisNodes } from "./_test_utils.ts";
import { RedisServer } from "./server.ts";

describe("The Redis port", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const start = useRedisNodes();

  it("is off by default", async () => {
    const { node } = await start({ redisPort: undefined });

    expect(node.redisAddress).to.equal(undefined);
  });

  it("follows the bind rules, and reports a port that is in use", async () => {
    const { address } = await start();
    const redisPort = Number(address.split(":")[1]);

    await assert.rejects(createNode({ ephemeral: true, redisPort }), { code: "EADDRINUSE" });
    await assert.rejects(
      createNode({ ephemeral: true, redisPort, serverPort: redisPort }),
      /must be different/,
    );
    await assert.rejects(
      createNode({ ephemeral: true, redisPort: 0, serverAddress: "0.0.0.0" }),
      /tokenFile/,
    );
  });

  it("answers LOADING until the node has started", async () => {
    const settings = resolveNodeOptions({ ephemeral: true, redisPort: 0 });
    const server = new RedisServer(await Credentials.load(settings));
    await server.open(0, settings.serverAddress);

    const reply = await new RawClient(openSocket(server.address ?? "off")).call("PING");
    await server.close();

    expect(reply).to.match(/^-LOADING/);
  });

  it("answers a pipeline in order, also after the client has finished sending", async () => {
    const client = (await start()).connect();

    client.socket.end("SET n 5\r\nPING\r\nINCR n\r\nGET other\r\nGET n\r\nGET incomple");

    expect(await client.readAll()).to.deep.equal(["+OK", "+PONG", ":6", "$-1", "6"]);
  });

  it("flushes what a pipeline has written, also after the client has finished sending", async () => {
    const client = (await start()).connect();
    const writes = Array.from({ length: 100 }, (_, key) => `SET a${key} 1\r\nINCR b${key}\r\n`);

    client.socket.end(`${writes.join("")}FLUSHDB\r\nDBSIZE\r\n`);

    expect((await client.readAll()).slice(-2)).to.deep.equal(["+OK", ":0"]);
  });

  it("shows its writes to watches", async () => {
    const { node, connect } = await start();
    const { watchCursor } = await node.list({ watch: true, ...GENEROUS_TIMEOUT });
    const changes = node.watch({ prefix: "redis/0/", after: watchCursor });

    await connect().call("SET", "a", "1");
    await connect().call("INCR", "b");

    expect((await changes.next()).value).to.include({ key: "redis/0/a" });
    expect((await changes.next()).value).to.include({ key: "redis/0/b" });
  });

  const endings = {
    QUIT: { input: "QUIT\r\n", replies: ["+OK"] },
    "a protocol error": {
      input: "*x\r\n",
      replies: ["-ERR Protocol error: invalid multibulk length"],
    },
    "an HTTP request": { input: "PUT / HTTP/1.1\r\n\r\n", replies: [] },
  };
  for (const [name, { input, replies }] of Object.entries(endings)) {
    it(`answers the commands before ${name}, and runs none after it`, async () => {
      const { connect } = await start();
      const client = connect();

      await client.write(`INCR a\r\n${input}INCR a\r\n`);

      expect(await client.readAll()).to.deep.equal([":1", ...replies]);
      expect(await connect().call("GET", "a")).to.equal("1");
    });
  }

  it("answers every command that it has applied when it shuts down @slow", async () => {
    const { node, connect } = await start({ replicas: "all" });
    const peer = await start({ seeds: [node.gossipAddress] });
    await peer.node.ready(GENEROUS_TIMEOUT);
    const [busy, idle] = [peer.connect(), peer.connect()];
    await idle.call("PING");
    await busy.call("SET", "n", "0");

    busy.socket.write(encode("INCR", "n").repeat(50_000));
    await busy.read();
    const [replies] = await Promise.all([busy.readAll(), peer.node.close()]);

    expect(replies.length).to.be.below(49_999);
    expect(await idle.readAll()).to.deep.equal([]);
    await eventually(async () => {
      expect(await connect().call("GET", "n")).to.equal(String(1 + replies.length));
    });
  });

  it("answers its commands in progress after a pause past the shutdown's deadline @slow", async () => {
    const { node } = await start({ replicas: "all" });
    const peer = await start({ seeds: [node.gossipAddress] });
    await peer.node.ready(GENEROUS_TIMEOUT);
    const client = peer.connect();

    // Both commands start together, and INCR needs several round trips more than PING.
    client.socket.write(encode("PING") + encode("INCR", "n"));
    await client.read();
    const closing = peer.node.close();
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, DRAIN_TIMEOUT_MS);

    // The outcome depends on how far INCR had got, so it may be its result or an error.
    expect(await client.read()).to.match(/^(:1$|-)/);
    await closing;
  });

  it("counts commands and connections", async () => {
    const { connect, metric } = await start();
    const client = connect();
    const count = "dnd_redis_command_duration_seconds_count";

    await client.call("SET", "a", "text");
    await client.call("INCR", "a");

    expect(await metric(`${count}{command="set",status="ok"}`)).to.equal(1);
    expect(await metric(`${count}{command="incr",status="error"}`)).to.equal(1);
    expect(await metric("dnd_redis_connections")).to.equal(1);
    client.socket.destroy();
    await eventually(async () => expect(await metric("dnd_redis_connections")).to.equal(0));
  });

  it("counts and logs unsupported commands, within limits", async () => {
    const warnings: unknown[] = [];
    const ignore = () => undefined;
    const warn: Logger["warn"] = (_, message) => warnings.push(message);
    const logger = { trace: ignore, debug: ignore, info: ignore, warn, error: warn };
    const { node, connect, metric } = await start({ logger });
    const client = connect();

    // Clients and monitoring tools send these all the time, and work without them.
    for (const probe of ["CLIENT MAINT_NOTIFICATIONS ON", "LATENCY LATEST", "MEMORY STATS"]) {
      expect(await client.call(...probe.split(" "))).to.match(/^-ERR/);
    }
    for (const name of ["SUBSCRIBE", "FUNCTION", "LPUSH", "XADD", "XADD", "forged\nline"]) {
      expect(await client.call(name)).to.match(/^-ERR/);
    }
    for (let index = 0; index < 200; index++) {
      await client.call(index.toString(2).replaceAll("0", "a").replaceAll("1", "b"));
    }

    expect(await metric('dnd_redis_unsupported_commands_total{command="xadd"}')).to.equal(2);
    expect((await node.metrics()).match(/^dnd_redis_unsupported/gm)).to.have.length.below(70);
    expect(warnings.filter((line) => String(line).includes("not supported"))).to.have.length.below(
      70,
    );
    expect(warnings.filter((line) => String(line).includes("XADD failed"))).to.have.length(1);
    expect(warnings.join() + (await node.metrics())).not.to.match(
      /forged|maint_notifications|"latency"|memory.stats/i,
    );
  });

  it("counts every refusal for a limit on both ports, and logs each limit once", async () => {
    const warnings: unknown[] = [];
    const ignore = () => undefined;
    const warn = (_: object, message?: string) => warnings.push(message);
    const logger = { trace: ignore, debug: ignore, info: ignore, error: ignore, warn };
    const { node, connect, metric } = await start({ logger, maxValueBytes: 2048, http: {} });
    const client = connect();
    const large = "x".repeat(3000);
    const post = (path: string, body: unknown) =>
      fetch(`http://${node.httpAddress}/${path}`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      }).then((response) => response.text());

    await client.call("SET", "a", large.repeat(100));
    await client.call("SET", "a", large);
    await client.call("SADD", "a", large);
    await post("kv/a", large);
    await post("batch", { ops: [{ op: "put", key: "a", value: large }] });
    await node.put("a", large).catch(ignore);
    await post("batch", { ops: Array(1001).fill({ op: "get", key: "a" }) });
    await node.batch(Array(1001).fill({ op: "get", key: "a" })).catch(ignore);
    await client.call("GET", large);
    await post(`kv/${large.repeat(10)}`, 1);
    await client.call("EXPIRE", "a", "99999999999");
    await client.call("EVAL", "return string.rep('x', 2^25)", "0");

    const expected = {
      "value-size": 6,
      "request-size": 2,
      "key-size": 2,
      argument: 1,
      execution: 1,
      capacity: 0,
    };
    for (const [limit, count] of Object.entries(expected)) {
      expect(await metric(`dnd_limit_refusals_total{limit="${limit}"}`), limit).to.equal(count);
    }
    const logged = warnings.filter((line) => String(line).startsWith("refused"));
    expect(logged).to.have.length(5);
    expect(logged[0]).to.include("--max-value-bytes");
  });
});
