// With five nodes and three replicas, some coordinators hold no copy of a key.
import { randomUUID } from "node:crypto";
import { eventually, type NodeProcess, startCluster, waitUntilReady } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys } from "../support/steps.ts";
import { elementsOf, RawConnection, type Reply, scanAll, textOf } from "./_test_connection.ts";

const CONNECTIONS_PER_NODE = 2;
const ROUNDS = 10;
const TRANSACTION_ROUNDS = 3;

describe("Redis clients of five nodes", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c", "d", "e"].map((name) => define(name, { redis: true }));
  const connections: RawConnection[] = [];
  let turn = 0;

  /** Returns a connection to another node than the previous call did. */
  const nextConnection = () => connections[turn++ % connections.length] as RawConnection;

  before(async () => {
    await startCluster(nodes);
    for (let index = 0; index < CONNECTIONS_PER_NODE; index++) {
      connections.push(...(await Promise.all(nodes.map((node) => RawConnection.open(node)))));
    }
  });

  after(() => connections.forEach((connection) => connection[Symbol.dispose]()));

  /**
   * Runs a race on new keys, and returns the outcome of each round. An error reply, such as a
   * timeout on a busy machine, leaves the outcome unknown, so that round is repeated.
   */
  async function race<T>(round: (key: string) => Promise<T>, count = ROUNDS): Promise<T[]> {
    const outcomes: T[] = [];
    while (outcomes.length < count) {
      outcomes.push(await eventually(() => round(randomUUID())));
    }
    return outcomes;
  }

  function sendOnAll(...command: string[]): Promise<Reply[]> {
    return Promise.all(connections.map((connection) => connection.send(...command)));
  }

  it("receive distinct numbers from racing increments", async () => {
    const outcomes = await race(async (key) => {
      textOf(await nextConnection().send("SET", key, "100"));
      const replies = await sendOnAll("INCR", key);
      return replies.map(textOf).sort();
    });

    const expected = connections.map((_, index) => String(101 + index));
    for (const counts of outcomes) {
      expect(counts).to.deep.equal(expected);
    }
  });

  it("receive exact counts from a sliding-window limiter", async () => {
    const outcomes = await race(async (key) => {
      textOf(await nextConnection().send("ZADD", key, "1", "outdated"));
      const hits = connections.map(async (connection, id) => {
        const replies = await connection.pipeline([
          ["MULTI"],
          ["ZREMRANGEBYSCORE", key, "0", "100"],
          ["ZADD", key, "200", `request${id}`],
          ["ZCARD", key],
          ["EXPIRE", key, "600"],
          ["EXEC"],
        ]);
        return Number(textOf(elementsOf(replies.at(-1))[2]));
      });
      return Promise.all(hits);
    });

    for (const counts of outcomes) {
      expect(counts).to.have.members(connections.map((_, index) => index + 1));
    }
  });

  it("each pop another member of a set", async () => {
    const members = connections.map((_, index) => `member${index}`);
    const outcomes = await race(async (key) => {
      textOf(await nextConnection().send("SADD", key, ...members));
      return (await sendOnAll("SPOP", key)).map(textOf);
    });

    for (const popped of outcomes) {
      expect(popped).to.have.members(members);
    }
  });

  it("have one winner of SET NX, whose value all of them read", async () => {
    const outcomes = await race(async (key) => {
      const replies = await Promise.all(
        connections.map((connection, id) => connection.send("SET", key, String(id), "NX")),
      );
      const winners = replies.flatMap((reply, id) =>
        reply.value !== null && textOf(reply) === "OK" ? [String(id)] : [],
      );
      return { winners, values: (await sendOnAll("GET", key)).map(textOrNull) };
    });

    for (const { winners, values } of outcomes) {
      expect(winners).to.have.length(1);
      expect([...new Set(values)]).to.deep.equal(winners);
    }
  });

  it("have one winner of DEL", async () => {
    const outcomes = await race(async (key) => {
      textOf(await nextConnection().send("SET", key, "one-time token"));
      const replies = await sendOnAll("DEL", key);
      return replies.filter((reply) => textOf(reply) === "1").length;
    });

    expect(outcomes).to.deep.equal(outcomes.map(() => 1));
  });

  it("never see a part of a transfer between two keys", async () => {
    const outcomes = await race(async (key) => {
      const [from, to] = [`${key}:from`, `${key}:to`];
      textOf(await nextConnection().send("MSET", from, "100", to, "0"));
      const transfer = [["MULTI"], ["DECRBY", from, "1"], ["INCRBY", to, "1"], ["EXEC"]];
      let isTransferring = true;
      const transfers = Promise.all(connections.slice(0, 2).map((each) => each.pipeline(transfer)));
      void transfers.finally(() => (isTransferring = false));

      const sums = new Set<number>();
      const audit = async (connection: RawConnection) => {
        do {
          const [a, b] = elementsOf(await connection.send("MGET", from, to)).map(textOf);
          sums.add(Number(a) + Number(b));
        } while (isTransferring);
      };
      await Promise.all([transfers, ...connections.slice(2, 5).map(audit)]);
      return [...sums];
    }, TRANSACTION_ROUNDS);

    expect(new Set(outcomes.flat())).to.deep.equal(new Set([100]));
  });

  it("leave the values of one MSET, and have one winner of RENAME", async () => {
    const outcomes = await race(async (key) => {
      const rivals = connections.slice(0, 3);
      const sets = rivals.map((each, id) => each.send("MSET", key, `${id}`, `${key}:y`, `${id}`));
      (await Promise.all(sets)).forEach(textOf);
      const values = elementsOf(await nextConnection().send("MGET", key, `${key}:y`)).map(textOf);

      const claims = await Promise.all(
        rivals.map((each, id) => each.send("RENAME", key, `${key}:${id}`)),
      );
      const winners = claims.filter(({ value }) => value !== "ERR no such key").map(textOf);
      return { valueCount: new Set(values).size, winners };
    }, TRANSACTION_ROUNDS);

    for (const outcome of outcomes) {
      expect(outcome).to.deep.equal({ valueCount: 1, winners: ["OK"] });
    }
  });

  it("have one winner among blocks that have watched the same key", async () => {
    const outcomes = await race(async (key) => {
      const rivals = connections.slice(0, 3);
      for (const connection of rivals) {
        (await connection.pipeline([["UNWATCH"], ["WATCH", key]])).forEach(textOf);
      }
      const block = [["MULTI"], ["SET", key, "taken"], ["EXEC"]];
      const replies = await Promise.all(
        rivals.map(async (each) => (await each.pipeline(block)).at(-1)),
      );
      return replies.filter((reply) => reply?.value !== null).map(elementsOf).length;
    }, TRANSACTION_ROUNDS);

    expect(new Set(outcomes)).to.deep.equal(new Set([1]));
  });

  it("never see a part of a transaction on one key", async () => {
    const outcomes = await race((key) =>
      Promise.all(
        connections.map(async (connection) => {
          const replies = await connection.pipeline([
            ["MULTI"],
            ["TTL", key],
            ["INCR", key],
            ["EXPIRE", key, "3600", "NX"],
            ["INCR", key],
            ["EXEC"],
          ]);
          const [ttl, first, expired, second] = elementsOf(replies.at(-1)).map(textOf).map(Number);
          return { hadTtl: ttl !== undefined && ttl > 0, first, expired, second };
        }),
      ),
    );

    const serial = connections.map((_, index) => ({
      hadTtl: index > 0,
      first: 2 * index + 1,
      expired: index === 0 ? 1 : 0,
      second: 2 * index + 2,
    }));
    for (const transactions of outcomes) {
      expect(transactions).to.have.deep.members(serial);
    }
  });

  it("miss no key in a scan that moves between nodes while keys come and go", async () => {
    const keys = generateKeys(300);
    await eventually(async () => {
      textOf(await nextConnection().send("MSET", ...keys.flatMap((key) => [key, "value"])));
    });
    let page = 0;

    const scanned = await scanAll(
      async (command) => {
        page++;
        const added = keys.slice(0, 5).flatMap((key) => [`${key}-${page}`, "value"]);
        const removed = keys.slice(0, 5).map((key) => `${key}-${page - 2}`);
        const scanner = nextConnection();
        const [reply] = await Promise.all([
          eventually(async () => {
            const reply = await scanner.send(...command);
            expect(Number(textOf(elementsOf(reply)[0]))).to.satisfy(Number.isSafeInteger);
            return reply;
          }),
          nextConnection().send("MSET", ...added, keys[page % keys.length] ?? "", "overwritten"),
          nextConnection().send("DEL", ...removed),
        ]);
        return reply;
      },
      ["MATCH", "key*", "COUNT", "20"],
    );

    expect(page, "the number of pages").to.be.above(nodes.length);
    expect(scanned).to.include.members(keys);
  });

  describe("of which three have crashed", () => {
    let coordinator: NodeProcess;
    let crashed: NodeProcess[];

    before(async () => {
      await eventually(async () => textOf(await nextConnection().send("SET", "counter", "0")));
      const { replicas } = await (nodes[0] as NodeProcess).client.explain("redis/0/counter");

      // The coordinator has a copy of the key, with which it could answer by itself.
      coordinator = nodes.find(({ id }) => replicas.includes(id)) as NodeProcess;
      const bystander = nodes.find(({ id }) => !replicas.includes(id));
      crashed = nodes.filter((node) => node !== coordinator && node !== bystander);
      await Promise.all(crashed.map((node) => node.kill()));
    });

    it("receive errors, and carry on over the same connections after the restart", async () => {
      const commands = [
        ["GET", "counter"],
        ["INCR", "counter"],
        ["SET", "counter", "0", "NX"],
        ["KEYS", "*"],
      ];
      const clients = await Promise.all(commands.map(() => RawConnection.open(coordinator)));
      connections.push(...clients);

      const replies = await Promise.all(
        clients.map((client, index) => client.send(...(commands[index] ?? []))),
      );
      for (const { type, value } of replies) {
        expect(value).to.match(/^(ERR|TRYAGAIN) /);
        expect(type).to.equal("-");
      }

      await Promise.all(crashed.map((node) => node.start()));
      await waitUntilReady(nodes);

      // Clients resend after TRYAGAIN, so it must mean that the increment was not applied.
      const mayHaveIncremented = !JSON.stringify(replies[1]).includes("TRYAGAIN");
      for (const client of clients) {
        const value = await eventually(async () => textOf(await client.send("GET", "counter")));
        expect(value).to.be.oneOf(mayHaveIncremented ? ["0", "1"] : ["0"]);
      }
    });
  });
});

function textOrNull(reply: Reply): string | null {
  return reply.value === null ? null : textOf(reply);
}
