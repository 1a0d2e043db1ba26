import assert from "node:assert/strict";
import { performance, sleep } from "@dnd/async";
import { decode, type Entry, isRecordKey } from "@dnd/protocol";
import { expect } from "chai";
import { blackhole, failureOf, LiveCluster, type LiveNode, textOf } from "../../_test_utils.ts";
import type { WriteAck } from "../../coordinator/operation.ts";
import { ClientRequest } from "../../gate/client_request.ts";
import type { TransactionOperation } from "./transact.ts";

const put = (key: string, text: string) => ({ op: "put", key, value: Buffer.from(text) }) as const;
const get = (key: string) => ({ op: "get", key }) as const;
const add = (key: string, by: number) => ({ op: "increment", key, by }) as const;
const textsOf = (results: unknown[]) => results.map((each) => textOf(each as Entry | undefined));

function newIdempotencyKey(): string {
  const time = Date.now().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${crypto.randomUUID().slice(15)}`;
}

describe("A transaction", () => {
  let cluster: LiveCluster;
  let nodes: [LiveNode, LiveNode, LiveNode, ...LiveNode[]];

  const transact = (operations: TransactionOperation[], index = 0, idempotencyKey?: string) =>
    (nodes[index] as LiveNode).replicator.coordinator.transact(operations, { idempotencyKey });
  const valuesOf = async (...keys: string[]) => textsOf(await transact(keys.map(get), 1));
  const countRpcs = (name: string) =>
    cluster.network.rpcs.filter((rpc) => rpc.name === name).length;
  const paxosMessages = () =>
    cluster.network.rpcs.flatMap(({ name, body }) =>
      name === "Paxos" ? decode("PaxosRequest", body).messages : [],
    );

  before(async () => {
    cluster = new LiveCluster();
    nodes = (await cluster.addBalanced(5)) as typeof nodes;
    await sleep(3_000);
  });
  afterEach(async () => {
    cluster.network.intercept = () => {};
    // Let the resolutions arrive.
    await sleep(100);
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("applies its operations in order, each of which sees the earlier ones", async () => {
    const patch = { op: "patch", key: "doc", value: Buffer.from('{"b":2}') } as const;

    const results = await transact([
      ...[get("count"), add("count", 2), get("count")],
      ...[put("doc", '{"a":1}'), patch, get("doc")],
    ]);

    expect(textsOf([results[0], results[2], results[5]])).to.deep.equal([
      undefined,
      "2",
      '{"a":1,"b":2}',
    ]);
    expect(await valuesOf("count", "doc")).to.deep.equal(["2", '{"a":1,"b":2}']);
  });

  for (const keys of [
    ["one", "one"],
    ["two/a", "two/b"],
  ] as const) {
    it(`applies nothing to ${keys.join(" and ")} if an operation fails, and names it`, async () => {
      await transact([put(keys[0], '{"a":1}')]);
      const patch = { op: "patch", key: keys[0], value: Buffer.from('{"b":2}') } as const;

      const failure = await failureOf(
        transact([patch, { op: "check", key: keys[1], ifMatch: "0" }]),
      );

      expect(failure).to.include({ code: "precondition-failed", outcome: "not-applied", index: 1 });
      expect(await valuesOf(keys[0])).to.deep.equal(['{"a":1}']);
    });
  }

  it("refuses an invalid operation before it sends anything", async () => {
    cluster.network.rpcs.length = 0;

    const failure = await failureOf(transact([put("valid", "1"), put("", "1")]));

    expect(failure).to.include({ code: "invalid-key", index: 1 });
    expect(countRpcs("Paxos")).to.equal(0);
  });

  it("refuses more new values than its record can hold, and leaves its keys usable", async () => {
    const value = Buffer.alloc(6 * 2 ** 20);
    const puts = ["big/0", "big/1", "big/2"].map((key) => ({ op: "put", key, value }) as const);

    expect(await failureOf(transact(puts))).to.include({ code: "value-too-large", index: 2 });
    await transact([put("big/0", "1"), put("big/2", "2")]);
  });

  it("places no intent if it only reads", async () => {
    cluster.network.rpcs.length = 0;

    await valuesOf("count", "doc", "absent");

    expect(countRpcs("Paxos")).to.equal(0);
  });

  it("is applied once if it is sent to every node, and all get its results", async () => {
    const idempotencyKey = newIdempotencyKey();
    const operations = [add("once/a", 1), add("once/b", 5), get("once/a")];

    const answers = await Promise.all(
      nodes.map((_, at) => transact(operations, at, idempotencyKey)),
    );

    for (const [, written, read] of answers) {
      expect(textsOf([(written as WriteAck).entry, read])).to.deep.equal(["5", "1"]);
    }
    expect(await valuesOf("once/a", "once/b")).to.deep.equal(["1", "5"]);
    expect(await failureOf(transact([add("once/a", 1)], 0, idempotencyKey))).to.include({
      code: "invalid-argument",
    });
  });

  it("keeps the sum of concurrent transfers, for every reader", async () => {
    const accounts = ["sum/a", "sum/b", "sum/c"];
    const transfers = Array.from({ length: 40 }, async (_, index) => {
      const [from, to] = [accounts[index % 3], accounts[(index + 1) % 3]] as [string, string];
      await sleep(index * 3);
      await transact([add(from, -index), add(to, index)], index % 5);
      return (await valuesOf(...accounts)).reduce((sum, text) => sum + Number(text ?? 0), 0);
    });
    cluster.network.intercept = () => sleep(Math.random() * 4);

    expect(new Set(await Promise.all(transfers))).to.deep.equal(new Set([0]));
  });

  it("shares a round with the others that wait for its key", async () => {
    cluster.network.rpcs.length = 0;

    await Promise.all(
      Array.from({ length: 100 }, (_, at) => transact([put(`own/${at}`, ""), add("shared", 1)])),
    );

    const keys = paxosMessages().map(({ key }) => key);
    expect(new Set(keys.filter(isRecordKey)).size).to.equal(1);
    expect(await valuesOf("shared")).to.deep.equal(["100"]);
  });

  it("shares no round with more large values than that round can decide", async () => {
    const keys = Array.from({ length: 48 }, (_, at) => `large/${at}`);
    const { coordinator } = nodes[0].replicator;
    const value = Buffer.alloc(2 ** 19);
    await Promise.all(keys.map((key) => coordinator.execute({ op: "put", key, value })));
    cluster.network.rpcs.length = 0;

    await Promise.all(keys.map((key) => transact([{ op: "delete", key }, add("deleted", 1)])));

    const messages = paxosMessages();
    const firstRound = messages.filter(({ ballot }) => ballot === messages[0]?.ballot);
    expect(new Set(firstRound.map(({ key }) => key)).size).to.be.below(20);
    expect(await valuesOf("deleted")).to.deep.equal(["48"]);
  });

  it("is not held up by a stream of others that share its key and cannot reach theirs", async () => {
    const lost = nodes.slice(3);
    const keys = Array.from({ length: 50 }, (_, at) => `stream/${at}`);
    await transact(keys.map((key) => put(key, "0")));
    await sleep(100);
    const isAvailable = (key: string) => lost.some(({ map }) => map.get(key) === undefined);
    const [counter, own] = keys.filter(isAvailable) as [string, string];
    lost.forEach(({ id }) => cluster.network.update(id, { isAlive: false }));
    cluster.network.intercept = () => sleep(20);

    const unavailable = keys.filter((key) => !isAvailable(key));
    const stream = Array.from({ length: 150 }, async (_, at) => {
      const key = unavailable[at % unavailable.length] as string;
      await sleep(at * 20);
      return (await failureOf(transact([put(key, ""), add(counter, 1)]))).outcome;
    });
    await sleep(100);
    const startedAt = performance.now();
    await transact([put(own, ""), add(counter, 1)]);
    const durationMs = performance.now() - startedAt;
    const outcomes = new Set(await Promise.all(stream));
    lost.forEach(({ id }) => cluster.network.update(id, { isAlive: true }));
    await sleep(3_000);

    expect(durationMs).to.be.below(1_500);
    expect(outcomes).to.deep.equal(new Set(["not-applied"]));
  });

  it("names no other key to those who share its round or meet its intent", async () => {
    cluster.network.intercept = ({ name }) => (name === "Replicate" ? blackhole() : undefined);
    const request = () => new ClientRequest({ timeoutMs: 1_000 });
    const send = (index: number, operations: TransactionOperation[]) =>
      failureOf(
        (nodes[index] as LiveNode).replicator.coordinator.transact(operations, {
          request: request(),
        }),
      );

    const [, sharer] = await Promise.all([
      send(0, [put("secret", "1"), add("public", 1)]),
      send(0, [add("public", 1)]),
    ]);
    cluster.network.intercept = ({ name }) => {
      assert.notEqual(name, "Replicate");
    };
    const waiter = await send(1, [add("public", 1)]);

    expect(sharer.outcome).to.equal("unknown");
    expect(sharer.message + waiter.message).to.not.match(/secret|internal/);
    cluster.network.intercept = () => {};
    await sleep(15_000);
  });

  it("is not settled by others while its large values cross a narrow link", async () => {
    const value = Buffer.alloc(2 ** 21);
    cluster.network.intercept = ({ body }) => sleep(body.length / 9_000);
    cluster.network.rpcs.length = 0;

    await transact([0, 1, 2, 3].map((at) => ({ op: "put", key: `narrow/${at}`, value })));

    const ballots = paxosMessages().flatMap(({ key, ballot }) => (isRecordKey(key) ? ballot : []));
    expect(new Set(ballots).size).to.equal(1);
  });

  it("is not settled again for each intent that has lost its resolution", async () => {
    const keys = Array.from({ length: 8 }, (_, at) => `lost/${at}`);
    cluster.network.intercept = ({ from, name, body }) => {
      const messages = name === "Paxos" ? decode("PaxosRequest", body).messages : [];
      const isResolution = messages.some(({ proposal }) => proposal?.unlockedVersion !== undefined);
      assert(!(from === nodes[0].id && isResolution));
    };
    await transact(keys.map((key) => put(key, "1")));
    cluster.network.rpcs.length = 0;

    for (const key of keys) {
      await transact([add(key, 1)], 1);
    }

    const ballots = paxosMessages().flatMap(({ key, ballot }) => (isRecordKey(key) ? ballot : []));
    expect(new Set(ballots).size).to.be.at.most(1);
    cluster.network.intercept = () => {};
    await sleep(3_000);
  });

  it("becomes whole within two seconds if its coordinator is cut off after the decision", async () => {
    const [coordinator] = nodes;
    cluster.network.intercept = ({ from, name }) =>
      from === coordinator.id && name === "Replicate" ? blackhole() : undefined;
    const keys = ["cut/a", "cut/b", "cut/c"];

    transact(keys.map((key) => put(key, "1"))).catch(() => undefined);
    await sleep(2_000);

    for (const key of keys) {
      assert.equal(nodes.filter(({ map }) => map.get(key) !== undefined).length, 3);
    }
  });
});
