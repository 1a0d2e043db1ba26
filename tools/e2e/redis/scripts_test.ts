// Unmodified libraries that rely on scripts, on more nodes than replicas.
import { setTimeout } from "node:timers/promises";
import { type NodeProcess, startCluster, waitUntilReady } from "@dnd/harness";
import { expect } from "chai";
import express from "express";
import { rateLimit } from "express-rate-limit";
import { Redis } from "ioredis";
import { type RedisReply, RedisStore } from "rate-limit-redis";
import { RateLimiterRedis } from "rate-limiter-flexible";
import Redlock from "redlock";
import { serveApp } from "../adapters/_test_utils.ts";
import { useNodeProcesses } from "../support/fixtures.ts";

const CLIENT_COUNT = 12;
const LIMIT = 400;
const HOUR_MS = 3_600_000;
const MAX_ATTEMPTS_PER_CLIENT = 2 * LIMIT;

type Verdict = "admitted" | "limited" | "failed";
type Limiter = () => Promise<Verdict>;

describe("Redis libraries that use scripts", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c", "d"].map((name) => define(name, { redis: true }));
  const victim = nodes[0] as NodeProcess;
  let resources: (() => unknown)[] = [];

  before(() => startCluster(nodes));
  afterEach(async () => {
    await Promise.all(resources.map((close) => close()));
    resources = [];
  });

  /** Connects to the nodes in turn. A command fails as soon as its connection is lost. */
  function connect(index: number): Redis {
    const { redisUrl } = nodes[index % nodes.length] as NodeProcess;
    const client = new Redis(redisUrl, { maxRetriesPerRequest: 0 });
    // The commands in flight report the error.
    client.on("error", () => {});
    resources.push(() => client.disconnect());
    return client;
  }

  /** Sends requests until each client is limited, and kills a node when half have been admitted. */
  async function expectLimitHolds(createLimiter: (client: Redis) => Promise<Limiter>) {
    const indexes = Array.from({ length: CLIENT_COUNT }, (_, index) => index);
    const limiters = await Promise.all(indexes.map((index) => createLimiter(connect(index))));
    const counts = { admitted: 0, limited: 0, failed: 0 };

    const runClient = async (limiter: Limiter, index: number) => {
      for (let attempt = 0; attempt < MAX_ATTEMPTS_PER_CLIENT; attempt++) {
        const verdict = await limiter();
        if (++counts[verdict] === LIMIT / 2 && verdict === "admitted") {
          await victim.kill();
        }
        const hasLostNode = verdict === "failed" && nodes[index % nodes.length] === victim;
        if (verdict === "limited" || hasLostNode) {
          return;
        }
      }
    };
    await Promise.all(limiters.map(runClient));
    await victim.start();
    await waitUntilReady(nodes);

    // A request that has failed may have been counted.
    expect(counts.admitted).to.be.within(LIMIT - counts.failed, LIMIT);
    expect(counts.limited).to.be.at.least(CLIENT_COUNT - CLIENT_COUNT / nodes.length);
  }

  it("rate-limiter-flexible admits no more than its limit while a node is killed", async () => {
    await expectLimitHolds(async (storeClient) => {
      const limiter = new RateLimiterRedis({
        storeClient,
        points: LIMIT,
        duration: HOUR_MS / 1000,
      });
      return () =>
        limiter.consume("user").then(
          () => "admitted",
          (reason) => (reason instanceof Error ? "failed" : "limited"),
        );
    });
  });

  it("rate-limit-redis admits no more than its limit while a node is killed", async () => {
    await expectLimitHolds(async (client) => {
      const store = new RedisStore({
        sendCommand: (name = "", ...args) => client.call(name, ...args) as Promise<RedisReply>,
      });
      // In this environment, Express does not print the errors that it answers with 500.
      const app = express().set("env", "test");
      app.use(rateLimit({ store, limit: LIMIT, windowMs: HOUR_MS }), (_, response) =>
        response.end(),
      );
      const server = await serveApp(app);
      resources.push(() => server[Symbol.dispose]());

      return async () => {
        const response = await fetch(server.url);
        await response.arrayBuffer();
        return response.ok ? "admitted" : response.status === 429 ? "limited" : "failed";
      };
    });
  });

  it("redlock lets one client at a time hold, extend and release a lock", async () => {
    let holders = 0;
    let mostHolders = 0;

    const runClient = async (_: unknown, index: number) => {
      const options = { retryCount: 1_000, retryDelay: 20, retryJitter: 20 };
      const redlock = new Redlock([connect(index) as never], options);
      const lock = await redlock.lock("resource", HOUR_MS);
      mostHolders = Math.max(mostHolders, ++holders);
      await lock.extend(HOUR_MS);
      await setTimeout(10);
      holders--;
      await lock.unlock();
    };
    await Promise.all(Array.from({ length: CLIENT_COUNT }, runClient));

    expect(mostHolders).to.equal(1);
    expect(await connect(1).exists("resource")).to.equal(0);
  });

  it("can run a script through every node once one has loaded it", async () => {
    const sha = (await connect(0).script("LOAD", "return redis.call('incr', KEYS[1])")) as string;

    for (const index of nodes.keys()) {
      expect(await connect(index).evalsha(sha, 1, "runs")).to.equal(index + 1);
    }
  });
});
