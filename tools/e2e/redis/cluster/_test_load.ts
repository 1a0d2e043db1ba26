// A steady load from all cluster clients, and from libraries on top of them. Each call writes a new
// key and reads it back. Calls start at a fixed rate, as the requests of a web application do.
import { Cluster, eventually, type NodeProcess, sum, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import { RedisStore } from "connect-redis";
import session from "express-session";
import { RateLimiterRedis } from "rate-limiter-flexible";
import { scrapeMetrics } from "../../support/steps.ts";
import { elementsOf, RawConnection } from "../_test_connection.ts";
import { type ClusterClients, connectClients, type Seed } from "./_test_clients.ts";

const CALL_INTERVAL_MS = 100;
const HOUR_SECONDS = 3600;
const KEYS_PER_READ = 200;

/** So many random keys are unlikely to avoid a failed node. */
const RECOVERY_STREAK = 20;

/** Each client adds 1 with a command of its own, so that a node's metrics tell them apart. */
const INCREMENTS = {
  ioredis: ["INCR"],
  "node-redis": ["INCRBY", "1"],
  "redis-py": ["DECRBY", "-1"],
} as const;

interface Application {
  name: string;
  write(key: string): Promise<unknown>;
  /** Returns 1 for a key that has been written once. */
  read(key: string): Promise<number>;
}

interface Call {
  key: string;
  isAcknowledged: boolean;
  outcome: "pending" | "ok" | "lost" | "repeated" | `failed: ${string}`;
}

export class Load implements Disposable {
  readonly #clients: ClusterClients;
  readonly #applications: Application[];
  readonly #calls: Call[] = [];
  readonly #timer: NodeJS.Timeout;

  /** Resolves once every client uses all nodes. The first node is the seed. */
  static async start(nodes: readonly NodeProcess[]): Promise<Load> {
    const load = new Load(await connectClients(addressOf(nodes[0] as NodeProcess)));
    await load.waitForSpread(nodes).catch((error: unknown) => {
      load[Symbol.dispose]();
      throw error;
    });
    return load;
  }

  constructor(clients: ClusterClients) {
    this.#clients = clients;
    this.#applications = createApplications(clients);
    this.#timer = setInterval(() => {
      this.#applications.forEach((application) => void this.#call(application));
    }, CALL_INTERVAL_MS);
  }

  /** Waits until each application has a streak of new successes, and no earlier call is stuck. */
  async waitForRecovery(): Promise<void> {
    const start = this.#calls.length;

    await eventually(() => {
      const firstPending = this.#calls.findIndex(({ outcome }) => outcome === "pending");
      const settled = this.#calls.slice(start, firstPending === -1 ? undefined : firstPending);
      const streakLength = RECOVERY_STREAK * this.#applications.length;

      expect(settled.length, `the calls before ${this.#calls[firstPending]?.key}`).to.be.at.least(
        streakLength,
      );
      expect(problemsOf(settled.slice(-streakLength))).to.deep.equal([]);
    });
  }

  /** Waits until each node has served a third of its fair share of each client's writes. */
  async waitForSpread(nodes: readonly NodeProcess[]): Promise<void> {
    const scrape = () => Promise.all(nodes.map(({ client }) => scrapeMetrics(client)));
    const before = await scrape();

    await eventually(async () => {
      const after = await scrape();
      for (const { name } of this.#clients.all) {
        const series = successesOf(INCREMENTS[name][0]);
        const served = after.map(
          (now, index) => (now[series] ?? 0) - (before[index]?.[series] ?? 0),
        );
        const minimum = sum(served) / nodes.length / 3;
        expect(Math.min(...served), `the writes of ${name}: ${served.join()}`).to.be.above(minimum);
      }
    });
  }

  /** Asserts that every call during an action succeeds, and is applied exactly once. */
  async expectNoErrors(action: () => Promise<void>): Promise<void> {
    const start = this.#calls.length;
    await action();

    const calls = this.#calls.slice(start);
    await eventually(() => expect(calls.map(({ outcome }) => outcome)).not.to.include("pending"));
    expect(problemsOf(calls)).to.deep.equal([]);
  }

  /** Asserts that a node finds every write that has been acknowledged so far. */
  async expectNoLoss(node: NodeProcess): Promise<void> {
    expect(this.#calls.filter(({ outcome }) => outcome === "lost")).to.deep.equal([]);

    const unread = this.#calls.filter((call) => call.isAcknowledged).map(({ key }) => key);
    while (unread.length > 0) {
      const keys = unread.splice(0, KEYS_PER_READ);
      const values = await eventually(async () => {
        using connection = await RawConnection.open(addressOf(node));
        await connection.send("ASKING");
        return elementsOf(await connection.send("MGET", ...keys));
      });
      const lost = keys.filter((_, index) => values[index]?.value === null);
      expect(lost, "the lost keys").to.deep.equal([]);

      const repeated = keys.filter(
        (key, index) => key.startsWith("node-redis:") && values[index]?.value !== "1",
      );
      expect(repeated, "the repeated writes of a client that does not resend").to.deep.equal([]);
    }
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#clients[Symbol.dispose]();
  }

  async #call(application: Application): Promise<void> {
    const key = `${application.name}:${this.#calls.length}`;
    const call: Call = { key, isAcknowledged: false, outcome: "pending" };
    this.#calls.push(call);

    try {
      await application.write(key);
      call.isAcknowledged = true;
      call.outcome = (["lost", "ok"] as const)[await application.read(key)] ?? "repeated";
    } catch (error) {
      call.outcome = `failed: ${String(error)}`;
    }
  }
}

/** Runs a suite on four nodes under load, and checks after each test that no write is lost. */
export function useLoadedCluster(suite: Mocha.Suite): { cluster: Cluster; load: Load } {
  const fixture = {} as { cluster: Cluster; load: Load };

  suite.timeout(TEST_TIMEOUT_MS);
  suite.beforeAll(async () => {
    fixture.cluster = new Cluster({ redisCluster: true, flags: ["--log-level=error"] });
    await fixture.cluster.start(4);
    fixture.load = await Load.start(fixture.cluster.nodes);
  });
  suite.afterEach(() => fixture.load.expectNoLoss(fixture.cluster.nodes.at(-1) as NodeProcess));
  suite.afterAll(async () => {
    fixture.load?.[Symbol.dispose]();
    await fixture.cluster.close();
  });

  return fixture;
}

/** Returns the series that counts how often a node has run a command successfully. */
export function successesOf(command: string): string {
  return `dnd_redis_command_duration_seconds_count{command="${command.toLowerCase()}",status="ok"}`;
}

function addressOf({ host, redisClusterPort }: NodeProcess): Seed {
  return { host: host.address, port: redisClusterPort };
}

function problemsOf(calls: readonly Call[]): string[] {
  return calls
    .filter(({ outcome }) => outcome !== "ok")
    .map(({ key, outcome }) => `${key} ${outcome}`);
}

function createApplications({ all, ioredis, nodeRedis }: ClusterClients): Application[] {
  const sessions = new RedisStore({ client: nodeRedis, prefix: "" });
  const limiter = new RateLimiterRedis({
    storeClient: ioredis,
    keyPrefix: "",
    points: 100,
    duration: HOUR_SECONDS,
  });

  return [
    ...all.map((client): Application => {
      const [command, ...args] = INCREMENTS[client.name];
      return {
        name: client.name,
        write: (key) => client.call(command, key, ...args),
        read: async (key) => Number(await client.call("GET", key)),
      };
    }),
    {
      name: "connect-redis",
      write: (key) => sessions.set(key, { cookie: new session.Cookie() }),
      read: async (key) => ((await sessions.get(key)) ? 1 : 0),
    },
    {
      name: "rate-limiter-flexible",
      write: (key) => limiter.consume(key),
      read: async (key) => (await limiter.get(key))?.consumedPoints ?? 0,
    },
  ];
}
