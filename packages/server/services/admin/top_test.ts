import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { eventually, generateKeys, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../../_test_utils.ts";
import { runDnd, useTemporaryDirectory } from "../../cli/_test_utils.ts";
import { encode, useRedisNodes } from "../../redis/_test_utils.ts";

/** Every write takes longer than this. */
const EVERYTHING_IS_SLOW = { slowThreshold: "1ms", serverPort: 0 };
const LARGE_VALUE = "secret".repeat(100_000);

describe("The busiest keys and the slow operations", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const start = useRedisNodes();
  const directory = useTemporaryDirectory();

  it("cover every interface, with reads and writes apart", async () => {
    const { node, connect } = await start(EVERYTHING_IS_SLOW);
    await using client = createClient({ urls: [`http://${node.httpAddress}`] });
    const redis = connect();

    await node.put("embedded", LARGE_VALUE);
    await client.put("http", LARGE_VALUE);
    await client.batch([{ op: "put", key: "batch", value: LARGE_VALUE }]);
    await redis.call("SET", "redis", LARGE_VALUE);
    await Promise.all([
      node.get("redis/0/a"),
      client.get("redis/0/a"),
      redis.call("MGET", "a", "b"),
    ]);
    const { reads, writes, slowOperations } = await client.top();

    expect(reads.map(Object.values)).to.deep.equal([
      ["redis/0/a", 3],
      ["redis/0/b", 1],
    ]);
    expect(writes.map(({ key }) => key)).to.have.members([
      "embedded",
      "http",
      "batch",
      "redis/0/redis",
    ]);
    const large = slowOperations.filter(({ sizeBytes }) => sizeBytes >= LARGE_VALUE.length);
    expect(
      large.map(
        ({ api, command, key, client }) => `${api} ${command} ${key} ${client.split(":")[0]}`,
      ),
    ).to.have.members([
      "embedded put embedded this process",
      "http put http 127.0.0.1",
      "http put batch 127.0.0.1",
      "redis SET redis/0/redis 127.0.0.1",
    ]);
  });

  it("show how long an update has waited for the others of its key", async () => {
    const { node, connect } = await start(EVERYTHING_IS_SLOW);
    const [first, second] = [connect(), connect()];
    await Promise.all([first.call("PING"), second.call("PING")]);

    const script = "for i = 1, 500000 do end return redis.call('incr', KEYS[1])";
    await eventually(async () => {
      first.socket.write(encode("EVAL", script, "1", "hot").repeat(20));
      await second.call("INCR", "hot");
      for (let count = 0; count < 20; count++) {
        await first.read();
      }

      const { slowOperations } = await node.top();
      expect(slowOperations.some(({ durationMs, queuedMs }) => queuedMs > durationMs / 2)).to.equal(
        true,
      );
      expect(slowOperations.some(({ durationMs, queuedMs }) => queuedMs < durationMs / 2)).to.equal(
        true,
      );
    });
  });

  it("show the size of values, including a stored one that an update copies", async () => {
    const { node, connect } = await start({ ...EVERYTHING_IS_SLOW, dataDir: directory() });
    await using client = createClient({ urls: [`http://${node.httpAddress}`] });
    const redis = connect();
    const size = LARGE_VALUE.length;
    await node.put("redis/0/k", LARGE_VALUE);
    const put = { op: "put", key: "new", value: "secret", ifNoneMatch: "*" } as const;

    const cases: [() => Promise<unknown>, string, number][] = [
      [() => client.put("new", "secret", { ifNoneMatch: "*" }), "conditional put", 6],
      [() => client.batch([put, put]), "conditional put (batch of 2)", 12],
      [() => node.batch([put, { op: "get", key: "new" }]), "conditional put (batch of 2)", 12],
      [() => client.touch("redis/0/k", { ttlMs: 60_000 }), "touch", size],
      [() => node.touch("redis/0/k", { ttlMs: 60_000 }), "touch", size],
      [() => client.list({ prefix: "redis/", values: true }), "list", size],
      [() => redis.call("EXPIRE", "k", "60"), "EXPIRE", size],
      [() => redis.call("MSET", "a", LARGE_VALUE, "b", "secret"), "MSET", size + 6],
    ];
    for (const [call, command, sizeBytes] of cases) {
      await eventually(async () => {
        await call();
        expect((await node.top()).slowOperations[0]).to.include({ command, sizeBytes });
      });
    }
  });

  it("mark many updates of one key as contended, but not those of many keys", async () => {
    const { node } = await start(EVERYTHING_IS_SLOW);
    await using client = createClient({ urls: [`http://${node.httpAddress}`] });
    const keys = generateKeys(100);
    const listCommands = async () => (await node.top()).slowOperations.map((each) => each.command);

    await Promise.all(keys.map((key) => client.update(key, () => 1)));
    expect((await listCommands()).join()).not.to.include("contended");

    // With `update()`, the retries could displace the first batch from the log.
    const condition = { ifNoneMatch: "*", ...GENEROUS_TIMEOUT };
    await Promise.allSettled(keys.map(() => client.put("hot", 1, condition)));
    expect((await listCommands()).join()).to.match(/contended conditional put \(batch of \d+\)/);
  });

  for (const api of ["embedded", "http", "redis"] as const) {
    it(`count the rounds that are lost to other nodes as queued, for ${api}`, async () => {
      const first = await start(EVERYTHING_IS_SLOW);
      const second = await start({ ...EVERYTHING_IS_SLOW, seeds: [first.node.gossipAddress] });
      await second.node.ready(GENEROUS_TIMEOUT);
      // Each node gets one update at a time, so none waits in a queue.
      const increments = [first, second].map(({ node, connect }) => {
        const redis = connect();
        const url = `http://${node.httpAddress}/increment/redis/0/hot`;
        return {
          embedded: () => node.batch([{ op: "increment", key: "redis/0/hot" }]),
          http: () => fetch(url, { method: "POST" }).then((response) => response.text()),
          redis: () => redis.call("INCR", "hot"),
        }[api];
      });

      await eventually(async () => {
        await Promise.all(increments.map((increment) => increment()));
        const { slowOperations } = await first.node.top();
        const slow = slowOperations.find(({ command }) => /^contended incr/i.test(command));
        expect(slow).to.include({ api, key: "redis/0/hot" });
        expect(slow?.queuedMs).to.be.at.least((slow?.durationMs ?? 0) / 2 - 0.1);
      });
    });
  }

  it("are merged from all members, and those that do not answer are named", async () => {
    const startMember = async (name: string, seeds: string[] = []) => {
      const dataDir = join(directory(), name);
      const { node } = await start({ ...EVERYTHING_IS_SLOW, name, seeds, dataDir });
      await node.ready(GENEROUS_TIMEOUT);
      return node;
    };
    const first = await startMember("db1");
    const second = await startMember("db2", [first.gossipAddress]);
    const third = await startMember("db3", [first.gossipAddress]);
    for (const node of [first, second, second]) {
      await node.put("line\nbreak", LARGE_VALUE, { w: "all", ...GENEROUS_TIMEOUT });
    }
    await third.close();

    const { stdout, stderr } = await runDnd("top", "--url", `${first.httpAddress}`);

    expect(stdout).to.match(/^3 +line\\u000abreak$/m);
    expect(stdout).to.match(/ db2 +this process +\d+ +\d+ +600000 +put +line/);
    expect(stdout).to.match(/^db1 +[\d.]+ of 32 MiB, .*\ndb2 +[\d.]+ of 32 MiB, /m);
    const { members } = await first.ring();
    const limits = members.map(({ name, cache }) => `${name} ${cache?.limitBytes}`);
    expect(limits).to.have.members([`db1 ${2 ** 25}`, `db2 ${2 ** 25}`, "db3 undefined"]);
    expect(stderr).to.include("left out: db3");
  });

  it("appear in SLOWLOG without values, until it is reset", async () => {
    const { connect } = await start(EVERYTHING_IS_SLOW);
    const redis = connect();
    await redis.call("SET", "key", LARGE_VALUE);

    redis.socket.write(
      encode("SLOWLOG", "GET", "-1") + encode("SLOWLOG", "RESET") + encode("QUIT"),
    );

    const replies = (await redis.readAll()).join(" ");
    expect(replies).to.match(/^\*1 \*6 :0 :\d{10} :\d+ \*2 SET key 127.0.0.1:\d+  \+OK \+OK$/);
  });

  it("appear in SLOWLOG with the name of the client and the hash of the script", async () => {
    const { connect } = await start(EVERYTHING_IS_SLOW);
    const redis = connect();
    const script = "for i = 1, 500000 do end return 1";
    const sha = createHash("sha1").update(script).digest("hex");
    await redis.call("CLIENT", "SETNAME", "billing");
    await redis.call("EVAL", script, "1", "key", "secret");
    await redis.call("EVALSHA", sha.toUpperCase(), "0");

    redis.socket.write(encode("SLOWLOG", "GET") + encode("QUIT"));

    const replies = (await redis.readAll()).join(" ");
    expect(replies).to.match(new RegExp(`\\*3 EVAL ${sha} key [\\d.:]+ billing `));
    expect(replies).to.match(new RegExp(`\\*2 EVALSHA ${sha} [\\d.:]+ billing `));
  });

  for (const [slowThreshold, microseconds] of [
    ["250ms", 250_000],
    ["off", -1],
  ] as const) {
    it(`have their settings in CONFIG GET, with a threshold of ${slowThreshold}`, async () => {
      const redis = (await start({ slowThreshold })).connect();

      redis.socket.write(encode("CONFIG", "GET", "slowlog-*") + encode("QUIT"));

      expect((await redis.readAll()).join(" ")).to.equal(
        `*4 slowlog-log-slower-than ${microseconds} slowlog-max-len 128 +OK`,
      );
    });
  }

  it("need an admin token without a prefix", async () => {
    const tokenFile = join(directory(), "tokens");
    const [admin = "", writer = "", tenant = ""] = [..."awt"].map((letter) => letter.repeat(32));
    writeFileSync(tokenFile, `admin ${admin}\nwrite ${writer}\nwrite ${tenant} redis/0/\n`, {
      mode: 0o600,
    });
    const { node, connect } = await start({ serverPort: 0, tokenFile });

    const ask = async (token: string) => {
      const headers = { authorization: `Bearer ${token}` };
      const { status } = await fetch(`http://${node.httpAddress}/top`, { headers });
      const redis = connect();
      await redis.call("AUTH", token);
      return `${status} ${(await redis.call("SLOWLOG", "LEN"))?.split(/[ \d]/)[0]}`;
    };

    expect(await Promise.all([admin, writer, tenant].map(ask))).to.deep.equal([
      "200 :",
      "403 -NOPERM",
      "403 -NOPERM",
    ]);
  });

  it("come with MEMORY USAGE for the size of a key", async () => {
    const redis = (await start()).connect();
    await redis.call("SET", "key", LARGE_VALUE);

    const reply = await redis.call("MEMORY", "USAGE", "key", "SAMPLES", "0");

    expect(Number(reply?.slice(1))).to.be.within(LARGE_VALUE.length, LARGE_VALUE.length + 200);
    expect(await redis.call("MEMORY", "USAGE", "absent")).to.equal("$-1");
  });
});

describe("A Redis connection that sends more than the node can serve", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const start = useRedisNodes();

  for (const valueBytes of [10, 500_000]) {
    it(`is reported although nothing is refused, with values of ${valueBytes} bytes @slow`, async () => {
      const { node, connect, metric } = await start();
      const client = connect();
      const { socket } = client;
      void client.readAll();
      const commands = generateKeys(Math.min(5_000_000 / valueBytes, 10_000)).map((key) =>
        encode("SET", key, "x".repeat(valueBytes)),
      );
      const chunk = Buffer.from(commands.join(""));
      const fill = () => socket.write(chunk, (error) => error || setImmediate(fill));
      fill();

      await eventually(async () => {
        expect((await node.cluster()).issues.map(({ code }) => code)).to.include("overloaded");
      });
      expect(await metric("dnd_backlog_seconds_total")).to.be.above(2);
      expect(await metric("dnd_redis_rejections_total")).to.equal(0);
      await eventually(async () => {
        const backlog = (await node.top()).slowOperations.find(
          ({ command }) => command === "(backlog)",
        );
        expect(backlog?.client).to.equal(`127.0.0.1:${socket.localPort}`);
      });

      socket.resetAndDestroy();
      await eventually(async () => expect(await metric("dnd_overloaded")).to.equal(0));
    });
  }

  it("is not confused with one that keeps a limited number in flight @slow", async () => {
    const { connect, metric } = await start();
    const client = connect();
    const send = (index: number) => client.socket.write(encode("SET", `key${index}`, "value"));

    generateKeys(200).forEach((_, index) => send(index));
    for (let index = 0, endsAt = performance.now() + 3_000; performance.now() < endsAt; index++) {
      await client.read();
      send(index % 1000);
    }

    expect(await metric("dnd_backlog_seconds_total")).to.equal(0);
  });

  it("is not confused with one that waits for each of its long pipelines @slow", async () => {
    const { connect, metric } = await start();
    const client = connect();
    const keys = generateKeys(300);

    for (const endsAt = performance.now() + 3_000; performance.now() < endsAt;) {
      client.socket.write(keys.map((key) => encode("GET", key)).join(""));
      for (let count = 0; count < keys.length; count++) {
        await client.read();
      }
    }

    expect(await metric("dnd_backlog_seconds_total")).to.equal(0);
  });
});
