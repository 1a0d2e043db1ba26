import { performance, sleep } from "@dnd/async";
import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";
import type { ClusterState } from "../host.ts";
import { createNode, HIGH, LOW } from "./_test_nodes.ts";
import { decideRouting, type RoutedCommand, type Routing } from "./redirect.ts";
import { buildSlotMap, type SlotMap } from "./slot_map.ts";

const OUTRANKED = buildSlotMap(LOW, [LOW, HIGH]);
const DOUBTFUL = buildSlotMap(LOW, [LOW, { ...HIGH, seemsAlive: () => false }]);
const ALONE = buildSlotMap(LOW, [LOW]);
const WITHDRAWN = buildSlotMap(HIGH, [LOW]);

describe("decideRouting", () => {
  const lone = {
    slot: 0,
    now: 0,
    isRead: true,
    isLone: true,
    followsRedirect: false,
    refreshedAt: 0,
  };
  const masterLostAt = 1_000;
  const cases: [string, SlotMap, Partial<RoutedCommand>, Routing["action"]][] = [
    ["its own slot", ALONE, {}, "serve"],
    ["a master with a higher score", OUTRANKED, {}, "redirect"],
    ["a master with a lower score", WITHDRAWN, {}, "serve"],
    ["a master that may have failed", DOUBTFUL, {}, "serve"],
    ["that master after another loss", DOUBTFUL, { now: 1_000 }, "serve"],
    ["its only slot", OUTRANKED, { slot: 16_383 }, "serve"],
    ["a pipeline", OUTRANKED, { isLone: false }, "serve"],
    [
      "a pipeline after a redirect",
      OUTRANKED,
      { isLone: false, followsRedirect: true },
      "redirect",
    ],
    ["a recent listing", OUTRANKED, { listedKeysAt: -59_999 }, "serve"],
    ["a listing a minute ago", OUTRANKED, { listedKeysAt: -60_000 }, "redirect"],
    ["a loss after a listing", OUTRANKED, { now: 1_000, listedKeysAt: 0 }, "refresh"],
    ["a read after a loss", ALONE, { now: 1_000 }, "refresh"],
    ["a read after its own withdrawal", WITHDRAWN, { now: 1_000 }, "refresh"],
    ["a pipeline after a loss", ALONE, { now: 1_000, isLone: false }, "serve"],
    ["a write just after a loss", ALONE, { now: 1_100, isRead: false }, "serve"],
    ["a write if no read has come", ALONE, { now: 1_250, isRead: false }, "refresh"],
    ["a refreshed connection", ALONE, { now: 2_999, refreshedAt: 1_000 }, "serve"],
    ["the same one 2 s after the loss", ALONE, { now: 3_000, refreshedAt: 1_000 }, "refresh"],
    ["one that was refreshed twice", ALONE, { now: 9_000, refreshedAt: 3_000 }, "serve"],
  ];
  for (const [situation, map, command, action] of cases) {
    it(`decides to ${action} for ${situation}`, () => {
      const routing = decideRouting({ status: "up", map, masterLostAt }, { ...lone, ...command });
      expect(routing.action).to.equal(action);
    });
  }

  it("sends a refresh redirect to another master, even for a slot of its own", () => {
    const other = createNode("c", { scoreFor: (partition) => partition });
    const map = buildSlotMap(LOW, [LOW, other]);
    const routing = decideRouting({ status: "up", map, masterLostAt }, { ...lone, now: 1_000 });
    expect(routing).to.deep.equal({ action: "refresh", target: other });
  });

  it("never lets two nodes that prefer each other redirect the same slot", () => {
    const [a, b] = [createNode("a"), createNode("b")];
    const maps = [buildSlotMap(a, [b]), buildSlotMap(b, [a])];
    for (let slot = 0; slot < 16_384; slot += 16) {
      const routings = maps.map((map) => decideRouting({ status: "up", map }, { ...lone, slot }));
      expect(routings.map(({ action }) => action)).to.have.members(["redirect", "serve"]);
    }
  });
});

describe("A session on the cluster port", () => {
  const MOVED = "-MOVED 12182 b:7000";
  let host: MemoryHost;
  let state: ClusterState;

  beforeEach(() => {
    host = new MemoryHost();
    host.clusterState = () => state;
    state = { status: "up", map: OUTRANKED };
  });

  for (const command of [
    "INCR foo",
    "GET x{foo}",
    "MSET foo 1 {foo}2 2",
    "EVAL return 1 foo bar",
  ]) {
    it(`redirects ${command} without running it`, async () => {
      expect(await connect(host)(command)).to.deep.equal([MOVED]);
      expect(host.keyspace.operations).to.deep.equal([]);
      expect(host.reports[0]?.status).to.equal("redirected");
    });
  }

  it("serves a command across slots", async () => {
    expect(await connect(host)("MSET foo 1 bar 2")).to.deep.equal(["+OK"]);
  });

  it("lets later commands of the slot follow a redirect, for a second", async () => {
    const send = connect(host);
    await send("INCR foo");
    expect(await send("INCR foo", "INCR bar")).to.deep.equal([MOVED, ":1"]);

    await sleep(1_050);
    expect(await send("INCR foo", "INCR bar")).to.deep.equal([":1", ":2"]);
  });

  it("serves a transaction, even after a redirect", async () => {
    const send = connect(host);
    for (const command of ["INCR foo", "MULTI", "INCR foo"]) {
      await send(command);
    }
    expect(await send("EXEC")).to.deep.equal(["*1 :1"]);
  });

  for (const command of ["SCAN 0", "KEYS *"]) {
    it(`serves the keys of other masters after ${command}`, async () => {
      const send = connect(host);
      await send(command);
      expect(await send("DEL foo")).to.deep.equal([":0"]);
      expect(await connect(host)("DEL foo")).to.deep.equal([MOVED]);
    });
  }

  it("serves one command after ASKING", async () => {
    const send = connect(host);
    await send("ASKING");
    expect([await send("INCR foo"), await send("INCR foo")].flat()).to.deep.equal([":1", MOVED]);
  });

  it("sends one refresh redirect after a loss, and only to older connections", async () => {
    const send = connect(host);
    state = { status: "up", map: ALONE, masterLostAt: performance.now() };

    expect(await send("GET foo")).to.deep.equal(["-MOVED 12182 a:7000"]);
    expect(await send("GET bar")).to.deep.equal(["$-1"]);
    expect(await connect(host)("GET bar")).to.deep.equal(["$-1"]);
  });

  it("serves the retry of a redirected command on another connection of the pool", async () => {
    const [first, second] = [connect(host), connect(host)];
    state = { status: "up", map: { ...ALONE }, masterLostAt: performance.now() };
    const [, retry] = await Promise.all([first("GET foo"), second("GET foo")]);

    expect(retry).to.deep.equal(["$-1"]);
    expect(await second("GET bar")).to.deep.equal(["-MOVED 5061 a:7000"]);
  });

  it("soon sends a refresh redirect to each of the connections that use one hot key", async () => {
    const connections = [connect(host), connect(host), connect(host)];
    state = { status: "up", map: { ...ALONE }, masterLostAt: performance.now() };

    for (const send of connections) {
      expect(await send("GET foo")).to.deep.equal(["-MOVED 12182 a:7000"]);
      await sleep(260);
    }
  });

  it("aborts a transaction whose commands were refused in the words of Redis", async () => {
    state = { status: "down", map: ALONE, reason: "why" };
    const replies = await connect(host)("MULTI", "INCR foo", "EXEC");
    expect(replies[2]).to.equal("-EXECABORT Transaction discarded because of previous errors.");
  });

  it("applies nothing while the node is down, not even a transaction from before", async () => {
    const send = connect(host);
    await send("MULTI", "INCR foo");
    state = { status: "down", map: ALONE, reason: "why" };

    const commands = [
      "EXEC",
      "INCR foo",
      "FLUSHDB",
      "EVAL return 1 foo",
      "CLUSTER SLOTS",
      "DBSIZE",
    ];
    for (const reply of await send(...commands)) {
      expect(reply).to.include("CLUSTERDOWN why");
    }
    expect((await send("CLUSTER INFO"))[0]).to.include("cluster_state:fail");
    expect(host.keyspace.operations).to.deep.equal([]);
  });

  it("reveals no address before AUTH", async () => {
    host.passwords = new Map();
    for (const command of ["GET foo", "CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"]) {
      expect(await connect(host)(command)).to.deep.equal(["-NOAUTH Authentication required."]);
    }
  });
});
