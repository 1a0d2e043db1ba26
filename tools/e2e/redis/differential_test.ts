// Sends the same random commands to a node and to a real redis-server, and compares the replies.
// Set PROPERTY_RUNS for a longer search.
import assert from "node:assert/strict";
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { rm } from "node:fs/promises";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { eventually, startCluster, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import * as fc from "fast-check";
import { temporaryPath, useNodeProcesses } from "../support/fixtures.ts";
import { requirePrograms, skip } from "../support/prerequisites.ts";
import { CJSON_COMMANDS, cjsonDecoding } from "./_test_cjson.ts";
import {
  collectionHistory,
  FIXED_TIME_MS,
  glob,
  globKey,
  nameOf,
  script,
  transitions,
} from "./_test_commands.ts";
import {
  type Command,
  elementsOf,
  RawConnection,
  type Reply,
  scanAll,
  textOf,
} from "./_test_connection.ts";
import { severalKeys, type Turn, watchSequences } from "./_test_transactions.ts";
import { SCRIPT_COMMANDS } from "./_test_scripts.ts";
import {
  CARRIERS,
  KEY_STATES,
  type KeyState,
  SHORT_TTL_MS,
  WATCHED_WRITES,
  withFreshKeys,
} from "./_test_watched_writes.ts";

const PROPERTY_RUNS = Number(process.env["PROPERTY_RUNS"] ?? 24);

/** The databases that a script can select. */
const DATABASES = ["15", "1", "0"];
const FLUSH: Command[] = DATABASES.flatMap((database) => [["SELECT", database], ["FLUSHDB"]]);

/** Ends every script, to reveal a difference in the state that no reply has shown. */
const INSPECTION: Command[] = [
  ["RESET"],
  ...DATABASES.flatMap((database) => [
    ["SELECT", database],
    ["KEYS", "*"],
    ["MGET", "a", "b", "c"],
    ...["a", "b", "c"].flatMap((key) => [
      ["HGETALL", key],
      ["SMEMBERS", key],
      ["ZRANGE", key, "0", "-1", "WITHSCORES"],
      ["PEXPIRETIME", key],
    ]),
  ]),
];

/** A command, and the replies of the two servers. */
interface Exchange {
  command: Command;
  actual: Reply;
  expected: Reply;
}

describe("The Redis port of a node, compared with redis-server", function () {
  const { define } = useNodeProcesses(this);
  const node = define("node", { redis: true, execArgv: [], flags: ["--durability=async"] });
  const socketPath = temporaryPath();
  let redisServer: ChildProcess | undefined;

  this.timeout(TEST_TIMEOUT_MS + PROPERTY_RUNS * 1000);

  before(async function () {
    requirePrograms(this, ["redis-server"]);
    if (!execFileSync("redis-server", ["--version"], { encoding: "utf8" }).includes(" v=7.0.")) {
      skip(this, "this test needs Redis 7.0, because other versions word some errors differently");
    }
    if (process.arch !== "x64") {
      skip(this, "Redis adds floats and compares bytes differently on processors other than x86");
    }

    const flags = ["--port", "0", "--unixsocket", socketPath, "--save", ""];
    // Redis keeps the fields of a hash in order only while all of them are this short.
    flags.push("--hash-max-listpack-value", "100000");
    redisServer = spawn("redis-server", flags, { stdio: "ignore" });
    await startCluster([node]);
    await eventually(async () => {
      using connection = await RawConnection.open({ path: socketPath });
      await connection.send("PING");
    });
  });

  after(async () => {
    redisServer?.kill("SIGKILL");
    await rm(socketPath, { force: true });
  });

  /** Empties both servers, and returns a new connection to each. */
  async function connectToBoth() {
    const dnd = await RawConnection.open(node);
    const redis = await RawConnection.open({ path: socketPath });
    await eventually(async () => {
      expect(await dnd.pipeline(FLUSH)).to.deep.equal(await redis.pipeline(FLUSH));
    });

    return {
      dnd,
      redis,
      [Symbol.dispose]() {
        dnd[Symbol.dispose]();
        redis[Symbol.dispose]();
      },
    };
  }

  function expectSameReplies(pipelines: readonly Command[][]): Promise<void> {
    return expectSameTurns(pipelines.map((pipeline) => ({ client: 0, pipeline })));
  }

  async function expectSameTurns(turns: readonly Turn[]): Promise<void> {
    using first = await connectToBoth();
    using second = turns.some(({ client }) => client === 1) ? await connectToBoth() : undefined;
    const startedAt = performance.now();
    let queued: Command[] = [];

    for (const { client, pipeline } of turns) {
      const servers = (client === 1 ? second : undefined) ?? first;
      const [actuals, expecteds] = await Promise.all([
        servers.dnd.pipeline(pipeline),
        servers.redis.pipeline(pipeline),
      ]);
      const elapsedMs = performance.now() - startedAt;
      fc.pre(!actuals.some(isOverloadError));

      for (const exchange of zip(pipeline, actuals, expecteds)) {
        const { command, expected } = exchange;
        if (nameOf(command) === "MULTI" && expected.type === "+") {
          queued = [];
        } else if (expected.type === "+" && expected.value === "QUEUED") {
          queued.push(command);
        }
        expectSameReply(exchange, { queued, elapsedMs });
      }
    }
  }

  // The first test and the last cover the types of RESP3 for every commit.
  for (const [version, tag] of [
    ["2", ""],
    ["3", " @slow"],
  ] as const) {
    it(`gives the same replies to random pipelines and transactions in RESP${version}`, async () => {
      const property = fc.property(script, (pipelines) =>
        expectSameReplies([[["HELLO", version]], ...pipelines, INSPECTION]),
      );

      await fc.assert(property, { numRuns: PROPERTY_RUNS });
    });

    it(`edits and queries a collection alike in RESP${version}${tag}`, async () => {
      const property = fc.property(collectionHistory, (pipelines) =>
        expectSameReplies([[["HELLO", version]], ...pipelines, INSPECTION]),
      );

      await fc.assert(property, { numRuns: PROPERTY_RUNS });
    });

    it(`runs commands, blocks and scripts on several keys alike in RESP${version}${tag}`, async () => {
      const property = fc.property(severalKeys, (pipelines) =>
        expectSameReplies([[["HELLO", version]], ...pipelines, INSPECTION]),
      );

      await fc.assert(property, { numRuns: PROPERTY_RUNS });
    });

    it(`aborts the same transactions after WATCH in RESP${version}${tag}`, async () => {
      const property = fc.property(watchSequences, (turns) =>
        expectSameTurns([
          { client: 0, pipeline: [["HELLO", version]] },
          ...turns,
          { client: 0, pipeline: INSPECTION },
        ]),
      );

      await fc.assert(property, { numRuns: PROPERTY_RUNS });
    });

    it(`converts the values and errors of scripts alike in RESP${version}`, async () => {
      await expectSameReplies([[["HELLO", version]], SCRIPT_COMMANDS]);
    });
  }

  describe("after WATCH", () => {
    let caseCount = 0;

    /** Returns the writes that abort the EXEC of a client that watches a key in this state. */
    async function abortingWrites(
      [watcher, writer]: [RawConnection, RawConnection],
      state: KeyState,
      carry: (write: Command) => Command[],
    ): Promise<string[]> {
      const aborting: string[] = [];
      for (const write of WATCHED_WRITES) {
        const caseNumber = caseCount++;
        const fresh = (command: Command) => withFreshKeys(command, caseNumber);
        await writer.pipeline(state.commands.map(fresh));
        if (!state.exists) {
          await setTimeout(2 * SHORT_TTL_MS);
        }
        await eventually(async () => {
          const count = await writer.send(...fresh(["EXISTS", "a"]));
          expect(textOf(count)).to.equal(state.exists ? "1" : "0");
        });

        await watcher.send(...fresh(["WATCH", "a"]));
        await writer.pipeline(carry(write).map(fresh));
        const [, result] = await watcher.pipeline([["MULTI"], ["EXEC"]]);
        if (result?.value === null) {
          aborting.push(write.join(" "));
        }
      }
      return aborting;
    }

    it("tries every write command", async () => {
      using dnd = await RawConnection.open(node);
      const names = elementsOf(await dnd.send("COMMAND"))
        .map(elementsOf)
        .filter(([, , flags]) => elementsOf(flags).map(textOf).includes("write"))
        .map(([name]) => textOf(name).toUpperCase());

      expect(names).to.include("SET");
      expect(WATCHED_WRITES.map(nameOf)).to.include.members(names);
    });

    for (const [how, carry] of Object.entries(CARRIERS)) {
      for (const state of KEY_STATES) {
        const tag = how === "alone" ? "" : " @slow";
        it(`aborts for the same writes ${how}, if the key is ${state.title}${tag}`, async () => {
          using watchers = await connectToBoth();
          using writers = await connectToBoth();

          const expected = await abortingWrites([watchers.redis, writers.redis], state, carry);
          const actual = await abortingWrites([watchers.dnd, writers.dnd], state, carry);

          const [actuals, expecteds] = [new Set(actual), new Set(expected)];
          assert.deepEqual(
            { needless: actuals.difference(expecteds), missed: expecteds.difference(actuals) },
            { needless: new Set(), missed: new Set() },
          );
        });
      }
    }
  });

  it("returns a score of negative zero, and stores it as zero", async () => {
    const commands = ["ZUNION", "ZINTER"].flatMap((name) => [
      [name, "1", "a", "WEIGHTS", "-1", "WITHSCORES"],
      [`${name}STORE`, "b", "1", "a", "WEIGHTS", "-1"],
      ["ZSCORE", "b", "m"],
    ]);
    const block = [["MULTI"], ...commands, ["EXEC"]];

    await expectSameReplies([[["ZADD", "a", "0", "m"]], commands, block]);
  });

  it("encodes and decodes JSON in scripts alike", async () => {
    await expectSameReplies([CJSON_COMMANDS]);
    const property = fc.property(cjsonDecoding, (commands) => expectSameReplies([commands]));

    await fc.assert(property, { numRuns: PROPERTY_RUNS });
  });

  it("pages through large collections, trims them and empties them @slow", async () => {
    using both = await connectToBoth();
    const names = Array.from({ length: 10_000 }, (_, index) => `m${index}`);
    const everyNth = (step: number) => names.filter((_, index) => index % step === 0);
    const trimming: Command[] = [
      ["ZPOPMIN", "z", "100"],
      ["ZPOPMAX", "z"],
      ["ZREM", "z", ...everyNth(71)],
      ["ZADD", "z", ...everyNth(53).flatMap((name) => ["40", name])],
      ["ZREMRANGEBYRANK", "z", "500", "700"],
      ["ZRANGE", "z", "30", "60", "BYSCORE", "LIMIT", "900", "500"],
      ["EVAL", "return #redis.call('SPOP', KEYS[1], 100)", "1", "s"],
    ];
    const commands: Command[] = [
      ["SADD", "s", ...names],
      ["HSET", "h", ...names.flatMap((name) => [name, "1"])],
      ["ZADD", "z", ...names.flatMap((name, index) => [String(index % 97), name])],
      ...trimming,
      ["MULTI"],
      ...trimming,
      ["EXEC"],
      ["ZRANGE", "z", "0", "-1"],
      ["SCARD", "s"],
    ];
    expect(await both.dnd.pipeline(commands)).to.deep.equal(await both.redis.pipeline(commands));

    for (const [key, remove] of Object.entries({ h: "HDEL", s: "SREM", z: "ZREM" })) {
      const removePage = `
        local page = redis.call('${key}scan', KEYS[1], ARGV[1], 'COUNT', 500)
        redis.call('${remove}', KEYS[1], 'absent', unpack(page[2]))
        return page[1]`;
      for (const server of [both.redis, both.dnd]) {
        let cursor = "0";
        do {
          cursor = textOf(await server.send("EVAL", removePage, "1", key, cursor));
        } while (cursor !== "0");
        expect(textOf(await server.send("EXISTS", key))).to.equal("0");
      }
    }
  });

  it("prints scores alike on both sides of each change of notation", async () => {
    const boundaries = [0, 1e-4, 2 ** 53, 1e17, 2 ** 62, 2 ** 63, 1e21, Infinity];
    const scores = boundaries
      .flatMap((score) => [score * (1 - Number.EPSILON), score, score * (1 + Number.EPSILON)])
      .flatMap((score) => [`${score}`, `-${score}`]);

    await expectSameReplies(
      scores.map((score) => [
        ["ZADD", score, "INCR", score, "member"],
        ["ZSCORE", score, "member"],
        ["ZSCAN", score, "0"],
        ["EVAL", "return redis.call('ZSCAN', KEYS[1], 0)", "1", score],
      ]),
    );
  });

  it("accepts the same cursors", async () => {
    const magnitudes = ["", "0", "00", "1", `${2n ** 64n - 1n}`, `${2n ** 64n}`, "0x0", "0 "];
    const cursors = magnitudes.flatMap((text) => ["", "+", "-", " "].map((sign) => sign + text));

    await expectSameReplies(
      cursors.map((cursor) => [
        ["SCAN", cursor, "COUNT", "1000"],
        ...["HSCAN", "SSCAN", "ZSCAN"].map((name) => [name, "a", cursor]),
      ]),
    );
  });

  it("leaves a key in the same state after each command @slow", async () => {
    const property = fc.property(transitions, expectSameReplies);

    await fc.assert(property, { numRuns: 2 * PROPERTY_RUNS });
  });

  it("matches the same keys with KEYS and with a whole SCAN", async () => {
    const keys = fc.uniqueArray(globKey, { minLength: 20, maxLength: 40 });
    const patterns = fc.array(glob, { minLength: 20, maxLength: 20 });

    const property = fc.property(keys, patterns, async (keys, patterns) => {
      using servers = await connectToBoth();

      async function match(server: RawConnection, pattern: string) {
        const listed = elementsOf(await server.send("KEYS", pattern)).map(textOf);
        const options = ["MATCH", pattern, "COUNT", "15"];
        const scanned = await scanAll((command) => server.send(...command), options);
        return { listed: listed.sort(), scanned: [...new Set(scanned)].sort() };
      }

      for (const server of [servers.dnd, servers.redis]) {
        await server.send("MSET", ...keys.flatMap((key) => [key, "value"]));
      }
      for (const pattern of patterns) {
        const expected = await match(servers.redis, pattern);
        expect(await match(servers.dnd, pattern), JSON.stringify(pattern)).to.deep.equal(expected);
      }
    });

    await fc.assert(property, {
      numRuns: Math.ceil(PROPERTY_RUNS / 10),
    });
  });

  it("gives the same replies to inline commands, up to QUIT", async () => {
    using servers = await connectToBoth();
    const lines = ["PING", `set  "a b"\t"\\x00\\xff\\n"`, "GET 'a b'", `ECHO ""`, "GET", "QUIT"];
    const input = `\r\n${lines.join("\r\n")}\n`;

    const expected = await servers.redis.write(input, lines.length);

    expect(await servers.dnd.write(input, lines.length)).to.deep.equal(expected);
    expect(await servers.dnd.send("PING").catch(() => "closed")).to.equal("closed");
  });
});

/** Compares two replies exactly, apart from what must differ between two servers. */
function expectSameReply(exchange: Exchange, context: { queued: Command[]; elapsedMs: number }) {
  const { command, actual, expected } = exchange;
  const name = nameOf(command);
  if (isDeepStrictEqual(actual, expected)) {
    return;
  }

  const message = `The replies differ: ${JSON.stringify(exchange)}`;
  const expectEqual = (view: (reply: Reply) => unknown) =>
    assert.deepEqual(view(actual), view(expected), message);

  if (actual.type !== expected.type || actual.type === "-" || actual.type === "+") {
    expectEqual((reply) => reply);
    return;
  }

  switch (name) {
    case "EXEC":
      expectEqual((reply) => elementsOf(reply).length);
      for (const inner of zip(context.queued, elementsOf(actual), elementsOf(expected))) {
        expectSameReply(inner, context);
      }
      break;

    case "TTL":
    case "PTTL":
    case "EXPIRETIME":
    case "PEXPIRETIME": {
      const unitMs = name.startsWith("P") ? 1 : 1000;
      const time = Number(textOf(expected));
      const isExact = time < 0 || time * unitMs >= FIXED_TIME_MS;
      // Each server reads its clock twice, to set the time and to report it, and then rounds.
      const tolerance = isExact ? 0 : Math.ceil((2 * context.elapsedMs) / unitMs) + 2;
      expect(Number(textOf(actual)), message).to.be.closeTo(time, tolerance);
      break;
    }

    case "KEYS":
    case "SMEMBERS":
    case "SUNION":
    case "SINTER":
    case "SDIFF":
      expectEqual(sorted);
      break;

    case "SSCAN":
    case "SCAN":
      // The servers may divide the keys into pages differently.
      if ([actual, expected].every((reply) => elementsOf(reply)[0]?.value === "0")) {
        expectEqual((reply) => elementsOf(reply).map(sorted));
      }
      break;

    case "HELLO":
      expectEqual(withoutIdentity);
      break;

    default: {
      // These describe the server or the connection, so only their types can be the same.
      const isDescription = ["INFO", "COMMAND"].includes(name) || nameOf(command.slice(1)) === "ID";
      expectEqual((reply) => (isDescription ? reply.type : reply));
    }
  }
}

/** A timeout on a busy machine says nothing about the command, so its run is discarded. */
function isOverloadError({ type, value }: Reply): boolean {
  const isStoreError =
    typeof value === "string" && /^\w+ (not applied|outcome unknown)/.test(value);
  return type === "-" && isStoreError && !value.includes("Internal error");
}

function sorted(reply: Reply): unknown {
  const { type, value } = reply;
  return Array.isArray(value) ? [type, value.map((item) => JSON.stringify(item)).sort()] : reply;
}

/** Keeps only the types of the values in a reply to HELLO that identify the server and client. */
function withoutIdentity(hello: Reply): unknown {
  return elementsOf(hello).map((element, index, elements) => {
    const field = elements[index - 1]?.value;
    return field === "version" || field === "id" || field === "modules" ? element.type : element;
  });
}

function zip(commands: readonly Command[], actuals: Reply[], expecteds: Reply[]): Exchange[] {
  return commands.map((command, index) => ({
    command,
    actual: actuals[index] as Reply,
    expected: expecteds[index] as Reply,
  }));
}
