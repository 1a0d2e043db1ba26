import type { DndError } from "@dnd/api";
import { performance, setImmediate, sleep } from "@dnd/async";
import { decode } from "@dnd/protocol";
import { expect } from "chai";
import {
  blackhole,
  failureOf,
  PausableNode,
  type RecordedRpc,
  StaticCluster,
  type TestNode,
  textEntry,
  textOf,
  gateOf,
} from "../_test_utils.ts";
import { ClientRequest, type ClientRequestOptions, type NetworkClient } from "./client_request.ts";
import type { WriteOperation } from "../coordinator/operation.ts";
import type { StartupBarrier } from "./startup_barrier.ts";
import { RequestCoordinator } from "../request_coordinator.ts";

type Level = "prefer-quorum" | "quorum";

const KEY = "k";
const LEVELS = ["prefer-quorum", "quorum"] as const;
const CLIENT: NetworkClient = { hasBackpressure: true, hasLeft: () => false };

/** Longer than a node without a measure of its idle time takes to drain its sockets. */
const DRAIN_MS = 5_100;

/** More requests than a coordinator runs at once. */
const CROWD_SIZE = 200;

const putOf = (text: string, key = KEY) => ({ op: "put", ...textEntry(key, text) }) as const;
const updateOf = (text: string, key = KEY) => ({ ...putOf(text, key), ifMatch: "*" });
const ADD_ONE = { op: "increment", key: KEY } as const;
const KINDS = { write: putOf, update: updateOf };

const isPaxos = ({ name }: RecordedRpc) => name === "Paxos";
const isAccept = (rpc: RecordedRpc) =>
  isPaxos(rpc) && decode("PaxosRequest", rpc.body).messages.some(({ proposal }) => proposal);
const isReplicate = ({ name }: RecordedRpc) => name === "Replicate";

function createSignal(): { promise: Promise<void>; resolve: () => void } {
  let resolve = () => {};
  const promise = new Promise<void>((settle) => (resolve = settle));
  return { promise, resolve };
}

for (const role of ["first", "outsider"] as const) {
  describe(`Overdue writes on ${role === "first" ? "a replica" : "a node without the key @slow"}`, () => {
    let cluster: StaticCluster;
    let node: TestNode;
    let other: TestNode;
    let pausable: PausableNode;
    let gates: StartupBarrier[];
    let coordinators: Map<TestNode, RequestCoordinator>;
    let refusalCount: number;
    let storedTexts: Set<string | undefined>;

    beforeEach(async () => {
      cluster = await StaticCluster.create(5);
      ({ [role]: node, second: other } = cluster.rolesFor(KEY));
      pausable = new PausableNode(cluster.network, node.id);
      pausable.run(() => node.pauses.start());
      gates = [];
      coordinators = new Map();
      refusalCount = 0;
      storedTexts = new Set();

      for (const each of cluster.nodes) {
        const gate = gateOf(each);
        gates.push(gate.startup);
        coordinators.set(each, new RequestCoordinator(each, gate));
        each.events.on("overdueWrite", () => refusalCount++);
        each.map.on("change", (entries) =>
          entries.forEach((entry) => storedTexts.add(textOf(entry))),
        );
      }
      await sendTo(other, { ...putOf("0"), contentType: "application/json" }, "quorum");
      // Let the startup end, during which a node would retry a refused write.
      await sleep(2_500);
    });
    afterEach(async () => {
      node.pauses.stop();
      gates.forEach((gate) => gate.close());
      pausable[Symbol.dispose]();
      await cluster[Symbol.asyncDispose]();
    });

    const coordinatorOf = (target: TestNode) => coordinators.get(target) as RequestCoordinator;

    function sendTo(
      target: TestNode,
      operation: WriteOperation,
      w: Level,
      options: ClientRequestOptions = {},
    ): Promise<unknown> {
      const request = new ClientRequest({ client: CLIENT, ...options });
      return coordinatorOf(target).execute(operation, { w, request });
    }

    /** Sends an operation to the node under test. */
    function send(operation: WriteOperation, w: Level, options?: ClientRequestOptions) {
      return pausable.run(() => sendTo(node, operation, w, options));
    }

    /** Pauses the node for two seconds, in the middle of which another node gets an operation. */
    async function pauseAround(operation?: WriteOperation, w: Level = "quorum"): Promise<void> {
      pausable.pause();
      await sleep(1_000);
      if (operation !== undefined) {
        await sendTo(other, operation, w);
      }
      await sleep(1_000);
      pausable.resume();
    }

    /** Pauses the node at its first matching RPC, which leaves before or after the pause. */
    function pauseAt(
      matches: (rpc: RecordedRpc) => boolean,
      leaves: "before" | "after",
      operation: WriteOperation,
    ): Promise<void> {
      const resumed = createSignal();
      const reached = createSignal();
      let hasPaused = false;
      cluster.network.intercept = (rpc) => {
        if (rpc.from !== node.id || !matches(rpc)) {
          return undefined;
        }
        if (!hasPaused) {
          hasPaused = true;
          pausable.pause();
          reached.resolve();
        }
        return leaves === "after" ? resumed.promise : undefined;
      };
      return reached.promise.then(async () => {
        await pauseAround(operation);
        cluster.network.intercept = () => {};
        resumed.resolve();
      });
    }

    /** Holds back the node's messages for a second, while it keeps running. */
    async function splitAround(operation?: WriteOperation): Promise<void> {
      const healed = createSignal();
      cluster.network.intercept = ({ from, to }) =>
        from === node.id || to === node.id ? healed.promise : undefined;
      await sleep(500);
      if (operation !== undefined) {
        await sendTo(other, operation, "quorum");
      }
      await sleep(500);
      healed.resolve();
    }

    /** Waits until the replicas agree, and the node no longer suspects new requests. */
    async function finalText(): Promise<string | undefined> {
      await sleep(DRAIN_MS);
      return textOf(await coordinatorOf(other).execute({ op: "get", key: KEY }, { r: "all" }));
    }

    async function expectRefusal(older: Promise<unknown>, expectedCount = 1): Promise<void> {
      expect(await failureOf(older)).to.include({ code: "not-ready", outcome: "not-applied" });
      expect(await finalText()).to.equal("newer");
      expect([...storedTexts])
        .to.include("newer")
        .and.not.to.include("older");
      expect(refusalCount).to.equal(expectedCount);
    }

    /** Resolves to `applied`, or to the outcome of the error. */
    function outcomeOf(request: Promise<unknown>): Promise<string | undefined> {
      return request.then(
        () => "applied",
        (error: DndError) => error.outcome,
      );
    }

    /** Fills the node's slots for writes with requests for other keys. */
    function sendCrowd(w: Level): Promise<unknown> {
      const keys = Array.from({ length: CROWD_SIZE }, (_, index) => `crowd/${index}`);
      return Promise.allSettled(keys.map((key) => send(putOf("crowd", key), w)));
    }

    for (const w of LEVELS) {
      for (const [kind, operationOf] of Object.entries(KINDS)) {
        describe(`for ${kind}s at ${w}`, () => {
          it("refuses one that was in the sockets during a pause", async () => {
            await pauseAround(operationOf("newer"), w);
            await expectRefusal(send(operationOf("older"), w));
          });

          it("refuses one that has waited behind its connection since before a pause", async () => {
            const receivedAt = performance.now();
            await pauseAround(operationOf("newer"), w);
            await sleep(DRAIN_MS);
            await expectRefusal(send(operationOf("older"), w, { receivedAt }));
          });

          it("refuses one that was in a queue of the coordinator", async () => {
            pausable.pause();
            const ahead = kind === "write" ? sendCrowd(w) : outcomeOf(send(updateOf("ahead"), w));
            await sleep(1);
            const older = send(operationOf("older"), w);
            await Promise.all([outcomeOf(older), ahead, pauseAround(operationOf("newer"), w)]);

            // The update ahead is overdue too.
            await expectRefusal(older, kind === "write" ? 1 : 2);
          });

          const steps: Record<string, (rpc: RecordedRpc) => boolean> =
            kind === "write"
              ? { "phase 1": (rpc) => !isReplicate(rpc), "phase 2": isReplicate }
              : { Prepare: isPaxos, Accept: isAccept, Commit: isReplicate };

          for (const [step, matches] of Object.entries(steps)) {
            for (const leaves of ["before", "after"] as const) {
              it(`undoes nothing if its ${step} is sent ${leaves} a pause`, async () => {
                // A write that is being replicated cannot be refused. It sorts before a later
                // write, but after an update that has not seen it.
                for (const newerOf of step === "phase 2" ? [putOf] : [putOf, updateOf]) {
                  storedTexts.clear();
                  refusalCount = 0;
                  const paused = pauseAt(matches, leaves, newerOf("newer"));
                  const outcome = await outcomeOf(send(operationOf("older"), w));
                  await paused;

                  expect(await finalText()).to.equal("newer");
                  if (refusalCount > 0) {
                    expect(outcome).to.equal("not-applied");
                    expect([...storedTexts]).not.to.include("older");
                  }
                }
              });
            }
          }

          it("applies a sequence and a run on a key that nobody else has written", async () => {
            await pauseAround(putOf("unrelated", "other key"));
            for (const text of ["1", "2", "3"]) {
              await send(operationOf(text), w);
              await sleep(20);
            }
            const run = ["4", "5"].map((text) => operationOf(text));
            const request = new ClientRequest({ client: CLIENT });
            const results = await coordinatorOf(node).executeRun(run, { w, request });

            expect(results.map(({ status }) => status)).to.deep.equal(["fulfilled", "fulfilled"]);
            expect(await finalText()).to.equal("5");
            expect(refusalCount).to.equal(0);
          });

          it("counts a fresh write through the same node as newer", async () => {
            const receivedAt = performance.now();
            await pauseAround();
            await sleep(DRAIN_MS);
            await send(operationOf("newer"), w);
            await expectRefusal(send(operationOf("older"), w, { receivedAt }));
          });

          it("applies a retry once the sockets have been drained", async () => {
            await pauseAround(operationOf("newer"));
            await sleep(DRAIN_MS);
            await send(operationOf("retry"), w);
            expect(await finalText()).to.equal("retry");
          });

          it("refuses one after a second pause, for a write during the first", async () => {
            await pauseAround(operationOf("newer"));
            await pauseAround();
            await expectRefusal(send(operationOf("older"), w));
          });

          it("applies one of a caller in the same process", async () => {
            await pauseAround(operationOf("newer"));
            await send(operationOf("embedded"), w, { client: undefined });
            expect(await finalText()).to.equal("embedded");
          });

          it("refuses nothing for queueing and contention on a busy key", async () => {
            cluster.network.intercept = () => sleep(10);
            const receivedAt = performance.now();
            await Promise.all(
              cluster.nodes.map(async (target) => {
                while (performance.now() < receivedAt + 1_000) {
                  await sendTo(target, operationOf("busy"), w, { receivedAt });
                  await sleep(50);
                }
              }),
            );
            expect(refusalCount).to.equal(0);
          });
        });
      }

      it(`refuses a write at ${w} that has waited behind a stalled disk`, async () => {
        const { level } = node;
        const createBatch = level.batch.bind(level);
        const recovered = sleep(2_000);
        const batch = () => {
          const chained = createBatch();
          const write = chained.write.bind(chained);
          return Object.assign(chained, { write: () => recovered.then(() => write()) });
        };
        Object.assign(level, { batch });

        const receivedAt = performance.now();
        const stalled = node.map.set("other key", "value");
        await sleep(1_000);
        await sendTo(other, putOf("newer"), "quorum");
        await stalled;
        await expectRefusal(send(putOf("older"), w, { receivedAt }));
      });

      it(`refuses a write at ${w} that was queued behind one that a split has held up`, async () => {
        const receivedAt = performance.now();
        await Promise.all([splitAround(putOf("newer")), send(putOf("x", "other key"), "quorum")]);
        await expectRefusal(send(putOf("older"), w, { receivedAt }));
      });
    }

    it("refuses a write whose first phase has waited for a split to heal", async () => {
      await Promise.all([
        splitAround(putOf("newer")),
        expectRefusal(send(putOf("older"), "quorum")),
      ]);
    });

    it("refuses no write for having waited until it could degrade", async () => {
      cluster.network.intercept = ({ from, to }) =>
        from === node.id || to === node.id ? blackhole() : undefined;
      const receivedAt = performance.now();
      await send(putOf("1"), "prefer-quorum");
      await send(putOf("2"), "prefer-quorum");
      await send(putOf("3"), "prefer-quorum", { receivedAt });

      expect(node.map.get(KEY)).to.equal("3");
    });

    it("applies a pipeline after a split, if nobody else has written its key", async () => {
      const receivedAt = performance.now();
      await Promise.all([splitAround(), send(putOf("1"), "quorum")]);
      for (const text of ["2", "3", "4"]) {
        await send(putOf(text), "quorum", { receivedAt });
      }
      expect(await finalText()).to.equal("4");
    });

    for (const leaves of ["before", "after"] as const) {
      it(`reports truly whether an increment counted, if its Accept is sent ${leaves} a pause`, async () => {
        const paused = pauseAt(isAccept, leaves, ADD_ONE);
        const outcome = await outcomeOf(send(ADD_ONE, "quorum"));
        await paused;
        // This round would finish a proposal that was left behind.
        await sendTo(other, ADD_ONE, "quorum");

        expect([outcome, await finalText()]).to.deep.equal(
          leaves === "before" ? ["applied", "3"] : ["not-applied", "2"],
        );
      });
    }

    it("answers an update that changes nothing", async () => {
      await pauseAround(putOf("newer"));
      const error = await failureOf(send({ ...putOf("older"), ifNoneMatch: "*" }, "quorum"));

      expect(error.code).to.equal("precondition-failed");
      expect(refusalCount).to.equal(0);
    });

    it("refuses a write of a key that has been deleted meanwhile", async () => {
      await pauseAround({ op: "delete", key: KEY });
      await failureOf(send(putOf("older"), "prefer-quorum"));
      expect(await finalText()).to.equal(undefined);
    });

    it("refuses a step of a prefix delete whose client's hang-up is still unread", async () => {
      const receivedAt = performance.now();
      await sleep(50);
      await sendTo(other, putOf("newer"), "quorum");

      let hasHungUp = false;
      const hasGivenUp = () => {
        setImmediate(() => (hasHungUp = true));
        return hasHungUp;
      };
      const options = { client: { ...CLIENT, hasGivenUp }, receivedAt };
      await expectRefusal(send({ op: "delete", key: KEY }, "quorum", options));
    });

    for (const waitMs of [50, 500]) {
      it(`lets an abandoned prefix delete follow a write of its pipeline after ${waitMs} ms`, async () => {
        const receivedAt = performance.now();
        await sleep(waitMs);
        await send(putOf("pipelined"), "quorum", { receivedAt });

        const client = { ...CLIENT, hasGivenUp: () => true, workStartedAt: performance.now() };
        await send({ op: "delete", key: KEY }, "quorum", { client, receivedAt });
        expect(await finalText()).to.equal(undefined);
      });
    }

    it("refuses an abandoned prefix delete whose key was written while it waited", async () => {
      const receivedAt = performance.now();
      await sleep(500);
      await sendTo(other, putOf("newer"), "quorum");

      const client = { ...CLIENT, hasGivenUp: () => true, workStartedAt: performance.now() };
      await expectRefusal(send({ op: "delete", key: KEY }, "quorum", { client, receivedAt }));
    });

    it("creates keys after a pause", async () => {
      await pauseAround();
      await send(putOf("1", "put"), "quorum");
      await send(putOf("2", "put"), "quorum");
      await send({ op: "increment", key: "counter" }, "quorum");
      await send({ op: "increment", key: "counter" }, "quorum");
      expect(refusalCount).to.equal(0);
    });
  });
}
