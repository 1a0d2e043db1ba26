import type { Preconditions, PutOptions } from "@dnd/api";
import { Deadline, sleep } from "@dnd/async";
import { decode, type Entry, partitionOf } from "@dnd/protocol";
import { Clock, nextVersion } from "@dnd/store/replica";
import { expect } from "chai";
import {
  applyOperation,
  at,
  blackhole,
  briefly,
  failureOf,
  patiently,
  put,
  type RecordedRpc,
  StaticCluster,
  type TestNode,
  textEntry,
  textOf,
  timeLimit,
  read,
} from "../_test_utils.ts";
import { ClientRequest } from "../gate/client_request.ts";
import { list } from "../coordinator/ranges/list.ts";
import { checkOperation } from "../coordinator/operation.ts";
import { StrictReplicas } from "../coordinator/strict_replicas.ts";
import type { ExecuteOptions } from "../request_coordinator.ts";
import { BALLOT_LIFETIME_MS, proposalIn, proposalKey } from "../paxos/registers.ts";
import { voteOnAll } from "../replica/acceptor.ts";
import { Proposer } from "./proposer.ts";
import { proposerNodeOf } from "./proposer_node.ts";
import { RegisterSweeper } from "./register_sweeper.ts";

function isAccept({ name, body }: RecordedRpc): boolean {
  return name === "Paxos" && decode("PaxosRequest", body).messages[0]?.proposal !== undefined;
}

async function increment(node: TestNode, options: ExecuteOptions = {}): Promise<number> {
  const operation = { op: "increment", key: "k" } as const;
  const { entry } = await applyOperation(node, operation, {
    w: "quorum",
    ...patiently(),
    ...options,
  });
  return Number(textOf(entry));
}

function replace(
  node: TestNode,
  text: string,
  options: ExecuteOptions & PutOptions & Preconditions,
) {
  const operation = { ...options, op: "put", ...textEntry("k", text) } as const;
  return applyOperation(node, operation, { w: "quorum", ...patiently(), ...options });
}

function quorumRead(node: TestNode): Promise<Entry | undefined> {
  return read(node, "k", at("quorum"));
}

async function registersOf({ map }: TestNode): Promise<string[]> {
  const keys: string[] = [];
  for await (const page of map.reader.scanInternalEntries()) {
    keys.push(...page.map(({ key }) => key));
  }
  return keys;
}

describe("A read-modify-write at quorum", () => {
  let cluster: StaticCluster;
  let roles: ReturnType<StaticCluster["rolesFor"]>;

  beforeEach(async () => {
    cluster = await StaticCluster.create(5);
    roles = cluster.rolesFor("k");
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  /** Leaves an increment accepted by every replica, as a proposer that crashes then would. */
  async function incrementWithoutCommit(): Promise<void> {
    const { outsider } = roles;
    cluster.network.intercept = ({ name, from }) =>
      name === "Replicate" && from === outsider.id ? blackhole() : undefined;
    expect(await failureOf(increment(outsider, briefly()))).to.include({ outcome: "unknown" });
  }

  async function sweepAfter(lifetimes: number): Promise<void> {
    await sleep(lifetimes * BALLOT_LIFETIME_MS);
    for (const node of cluster.nodes) {
      const sweeper = new RegisterSweeper(node);
      sweeper.runIfDue(patiently().signal);
      await sweeper.idle();
    }
  }

  it("is finished for a transaction without waiting for that one's own reservation", async () => {
    await incrementWithoutCommit();
    const node = cluster.nodes.find((each) => each !== roles.outsider) as TestNode;
    const { signal } = patiently();
    const replicas = new StrictReplicas(node, { level: "quorum", signal });
    const reservation = nextVersion(Date.now() + 900);
    await replicas.poll({ key: "k", ballot: reservation });
    const startedAt = Date.now();

    const options = { signal, after: reservation };
    await new Proposer(proposerNodeOf(node), replicas, "k", [], options).decide();

    expect(Date.now() - startedAt).to.be.below(400);
    expect(textOf(await quorumRead(node))).to.equal("1");
  });

  it("gives each of many competing increments a number of its own", async () => {
    cluster.network.intercept = () => sleep(5 * Math.random());
    const clients = [...cluster.nodes, ...cluster.nodes].map(async (node) => [
      await increment(node),
      await increment(node),
      await increment(node),
    ]);

    const counts = (await Promise.all(clients)).flat().sort((a, b) => a - b);

    expect(counts).to.deep.equal(Array.from({ length: 30 }, (_, index) => index + 1));
  });

  it("reports contention only while several nodes update the key", async () => {
    const { first, second } = roles;
    const marks: boolean[] = [];
    for (const [node, pauseMs] of [
      [first, 0],
      [first, 0],
      [second, 0],
      [first, 1_000],
    ] as const) {
      await sleep(pauseMs);
      const request = new ClientRequest();
      await increment(node, { request });
      marks.push(request.isContended);
    }

    expect(marks).to.deep.equal([false, false, true, false]);
  });

  it("does not starve a proposer that is far from the replicas", async () => {
    const { first, second, outsider } = roles;
    cluster.network.intercept = ({ from }) => sleep(from === outsider.id ? 50 : 5);
    let isContended = true;
    const competitors = [first, second].map(async (node) => {
      while (isContended) {
        await increment(node);
      }
    });

    try {
      for (let count = 0; count < 5; count++) {
        await increment(outsider, timeLimit(10_000));
      }
    } finally {
      isContended = false;
      await Promise.all(competitors);
    }
  });

  it("ends a duel within a few rounds, even if a round takes seconds", async () => {
    const { first, second, third } = roles;
    const [duels, delayMs] = [20, 3_000];
    cluster.network.intercept = () => sleep(delayMs * (0.5 + Math.random()));
    const startedAt = performance.now();

    for (let duel = 0; duel < duels; duel++) {
      const limit = timeLimit(200 * delayMs);
      await Promise.all([first, second, third].map((node) => increment(node, limit)));
    }

    // Without any conflict, three increments in a row would take nine delays.
    expect((performance.now() - startedAt) / duels / delayMs).to.be.below(18);
  });

  for (const phase of ["Prepare", "Accept"]) {
    it(`retries promptly after its ${phase} has stalled`, async () => {
      const { first, outsider } = roles;
      const stall = sleep(4_000);
      cluster.network.intercept = (rpc) =>
        rpc.from === outsider.id && (phase === "Prepare" || isAccept(rpc)) ? stall : undefined;

      const stalled = increment(outsider, timeLimit(5_000));
      await sleep(3_900);

      expect([await increment(first), await stalled]).to.deep.equal([1, 2]);
    });
  }

  it("stops backing off when its request times out", async () => {
    const { first, second } = roles;
    const ballot = nextVersion(Date.now() + 900);
    await Promise.all([first, second].map((node) => voteOnAll(node, [{ key: "k", ballot }])));

    const startedAt = performance.now();
    const quorum = at("quorum", new Deadline({ timeoutMs: 100 }));
    const proposer = new Proposer(
      proposerNodeOf(first),
      new StrictReplicas(first, quorum),
      "k",
      [],
      quorum,
    );
    const error = await failureOf(proposer.decide());

    expect(error).to.include({ code: "timeout" });
    expect(performance.now() - startedAt).to.be.below(200);
  });

  it("has one winner while two replicas cannot reach each other", async () => {
    const { first, second, third } = roles;
    const cut = [first.id, second.id];
    cluster.network.intercept = ({ from, to }) =>
      cut.includes(from) && cut.includes(to) ? blackhole() : undefined;

    const outcomes = [first, second, third].map((node) =>
      replace(node, node.id, { ifNoneMatch: "*" }).then(
        () => "created",
        (error: { code: string }) => error.code,
      ),
    );

    const expected = ["created", "precondition-failed", "precondition-failed"];
    expect(await Promise.all(outcomes)).to.have.members(expected);
  });

  it("shares one round among concurrent requests, and gives each its own version", async () => {
    const { outsider, first } = roles;
    const operation = { op: "increment", key: "k" } as const;
    const results = await Promise.all(
      Array.from({ length: 20 }, () =>
        applyOperation(outsider, operation, { w: "quorum", ...patiently() }),
      ),
    );

    const versions = results.map(({ entry }) => entry.version);
    expect(versions).to.deep.equal([...new Set(versions)].sort());
    expect(
      cluster.network.rpcs.filter((rpc) => rpc.to === first.id && isAccept(rpc)),
    ).to.have.length(1);
  });

  it("is applied once if a competitor adopts its proposal", async () => {
    const { outsider, first, third } = roles;
    let competitor: Promise<number> | undefined;
    cluster.network.intercept = async (rpc) => {
      // The competitor's quorum must include the only replica that has the proposal.
      if (rpc.from === first.id && rpc.to === third.id) {
        await blackhole();
      }
      if (rpc.from === outsider.id && isAccept(rpc) && rpc.to !== first.id) {
        await (competitor ??= sleep(10).then(() => increment(first)));
      }
    };

    expect([await increment(outsider), await competitor]).to.deep.equal([1, 2]);
    expect(textOf(await quorumRead(first))).to.equal("2");
  });

  it("stops listing a member's attempt once it is older than a ballot's lifetime", async () => {
    const { first, second, third } = roles;
    await increment(first);
    await sleep(0.6 * BALLOT_LIFETIME_MS);
    await increment(second);
    await sleep(0.6 * BALLOT_LIFETIME_MS);
    await increment(third);

    const register = await third.map.reader.read(proposalKey("k"), "entry");

    const members = register && proposalIn(register).attempts.map(({ memberId }) => memberId);
    expect(members).to.deep.equal([second.id, third.id]);
  });

  it("hides a proposal from reads until a later round finishes it", async () => {
    await incrementWithoutCommit();

    expect(await quorumRead(roles.first)).to.equal(undefined);
    expect(await increment(roles.first)).to.equal(2);
  });

  it("keeps a version valid for If-Match when its state is proposed again", async () => {
    const { first } = roles;
    await put(first, { key: "k", value: Buffer.from("1") }, { w: "all", ...patiently() });
    await incrementWithoutCommit();
    await failureOf(replace(first, "x", { ifNoneMatch: "*" }));

    const entry = await quorumRead(first);

    expect(textOf(entry)).to.equal("2");
    expect(entry?.version).to.have.length(38);
    await replace(first, "x", { ifMatch: entry?.version });
  });

  it("is not applied at `all` while a replica is down, without failing its neighbours", async () => {
    cluster.stop(roles.first);

    const [error, count] = await Promise.all([
      failureOf(increment(roles.third, { w: "all" })),
      increment(roles.third),
    ]);

    expect([error.outcome, count]).to.deep.equal(["not-applied", 1]);
  });

  it("does not count the vote of a replica that has lost data", async () => {
    const { first, second, third } = roles;
    cluster.stop(first);
    await second.placement.markOutOfSync([partitionOf("k")]);

    expect(await failureOf(increment(third, briefly()))).to.include({ outcome: "not-applied" });
  });

  it("keeps its registers out of lists, sizes and reads", async () => {
    const { first } = roles;
    await increment(first, { w: "all" });
    const [register = ""] = await registersOf(first);

    const { entries } = await list(
      first,
      {
        prefix: "",
        after: "",
        limit: 9,
        includeValues: false,
      },
      at("one"),
    );

    expect(entries.map(({ key }) => key)).to.deep.equal(["k"]);
    expect([first.map.size, first.map.get(register)]).to.deep.equal([1, undefined]);
    expect(() => checkOperation({ op: "get", key: register })).to.throw("reserved");
  });

  it("leaves no registers on an idle key", async () => {
    await increment(roles.first, { w: "all" });

    await sweepAfter(1);
    expect(await registersOf(roles.first)).to.have.length(2);
    await sweepAfter(2);

    expect((await Promise.all(cluster.nodes.map(registersOf))).flat()).to.deep.equal([]);
    expect(await increment(roles.second)).to.equal(2);
  });

  it("does not finish a proposal after the write that overruled it has been purged", async () => {
    const { first, second } = roles;
    const putText = (text: string) =>
      put(second, textEntry("k", text), { w: "quorum", ttlMs: 60_000, ...patiently() });
    const { entry } = await putText("first");
    cluster.network.intercept = (rpc) => (isAccept(rpc) ? blackhole() : undefined);
    await failureOf(replace(first, "abandoned", { ifMatch: entry.version, ...briefly() }));
    cluster.network.intercept = () => {};
    await sleep(10_000);
    const { entry: overruling } = await putText("second");
    await sleep(3 * BALLOT_LIFETIME_MS);
    await Promise.all(cluster.nodes.map(({ map }) => map.purge([overruling])));

    await sweepAfter(0);
    await sweepAfter(3);

    expect(await quorumRead(second)).to.equal(undefined);
    expect((await Promise.all(cluster.nodes.map(registersOf))).flat()).to.deep.equal([]);
  });

  it("deletes conditionally while all disks are full", async () => {
    await increment(roles.first, { w: "all" });
    for (const { map } of cluster.nodes) {
      map.disk.availableBytes = async () => 0;
    }

    const error = await failureOf(increment(roles.first, briefly()));
    await applyOperation(
      roles.first,
      { op: "delete", key: "k", ifMatch: "*" },
      { w: "quorum", ...patiently() },
    );

    expect(error.code).to.equal("storage-full");
    expect(await quorumRead(roles.second)).to.equal(undefined);
  });

  describe("through a node that has restarted with a wrong clock", () => {
    /** The node learns the time of one peer only, and only after a moment. */
    function restartClock(node: TestNode, skewMs: number): void {
      const clock = new Clock({ wallClock: () => Date.now() + skewMs });
      clock.setPeers(["peer", "down"]);
      Object.assign(node.map, { clock });
      setTimeout(
        () => clock.addSample("peer", { timeMs: Date.now(), sentAt: performance.now() }),
        500,
      );
    }

    const lock = (node: TestNode) => replace(node, node.id, { ifNoneMatch: "*", ttlMs: 15_000 });

    it("does not take a lock that has expired only by that clock", async () => {
      await lock(roles.first);
      restartClock(roles.outsider, 60_000);

      expect(await failureOf(lock(roles.outsider))).to.include({ code: "precondition-failed" });
    });

    it("does not create a lock that has expired by the other clocks", async () => {
      restartClock(roles.outsider, -60_000);
      await lock(roles.outsider);

      expect(await failureOf(lock(roles.first))).to.include({ code: "precondition-failed" });
    });

    it("leaves no ballot from the future", async () => {
      restartClock(roles.outsider, 365 * 86_400_000);
      await increment(roles.outsider, { w: "all" });

      await sweepAfter(3);

      expect(await registersOf(roles.first)).to.deep.equal([]);
    });
  });

  it("finishes an abandoned proposal before it removes the registers", async () => {
    await incrementWithoutCommit();

    await sweepAfter(3);
    await sweepAfter(3);

    expect((await Promise.all(cluster.nodes.map(registersOf))).flat()).to.deep.equal([]);
    expect(textOf(await quorumRead(roles.first))).to.equal("1");
  });
});
