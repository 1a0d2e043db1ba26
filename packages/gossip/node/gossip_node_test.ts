import { rejects } from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import {
  recordChanges,
  recordingLogger,
  stateOf,
  TestCluster,
  waitForCluster,
  waitUntil,
} from "../_test_utils.ts";
import { parseHostPort } from "../net/host_port.ts";
import type { GossipNode } from "./gossip_node.ts";
import { memberStates } from "./member.ts";
import type { GossipOptions } from "./options.ts";

describe("GossipNode", () => {
  const cluster = new TestCluster();
  afterEach(() => cluster.close());

  /** Starts the nodes "a" and "b", and waits until they know each other. */
  async function startPair(optionsOfB: GossipOptions = {}): Promise<[GossipNode, GossipNode]> {
    const a = await cluster.start({ name: "a" });
    const b = await cluster.start({ name: "b", seeds: [a.address], ...optionsOfB });
    await waitForCluster([a, b]);
    return [a, b];
  }

  async function stopAndForget(node: GossipNode, remover: GossipNode): Promise<void> {
    const state = () => remover.members().find(({ id }) => id === node.id)?.state;
    await node.stop();
    await waitUntil(() => state() === "stopped");

    await remover.forget(node.id);
    await waitUntil(() => state() === undefined);
  }

  it("learns the identity and metadata of a member that joins", async () => {
    const [a, b] = await startPair({ metadata: { role: "web" } });

    const member = a.members().find(({ name }) => name === "b");

    expect(member).to.include({ id: b.id, address: b.address, self: false, ephemeral: false });
    expect(member?.metadata).to.deep.equal({ role: "web" });
  });

  it("gossips a change to metadata of the maximum size", async () => {
    const [a, b] = await startPair();
    const role = "x".repeat(512 - '{"role":""}'.length);

    await a.setMetadata({ role });

    await waitUntil(() => b.members().some(({ metadata }) => metadata["role"] === role));
  });

  it("keeps a member that stops, without suspecting it", async () => {
    const [a, b] = await startPair();
    const changes = recordChanges(a);

    await b.stop();
    await waitUntil(() => changes.includes("b stopped"));

    expect(stateOf(a, "b")).to.equal("stopped");
    expect(changes).not.to.include.oneOf(["b suspect", "b dead"]);
  });

  it("removes an ephemeral member that stops, without suspecting it", async () => {
    const [a, b] = await startPair({ ephemeral: true });
    const changes = recordChanges(a);

    await b.stop();
    await waitUntil(() => changes.includes("b left"));

    expect(stateOf(a, "b")).to.equal(undefined);
    expect(changes).not.to.include.oneOf(["b suspect", "b dead"]);
  });

  it("removes a forgotten member", async () => {
    const [a, b] = await startPair();
    const changes = recordChanges(a);

    await stopAndForget(b, a);

    expect(changes).to.include("b forgotten");
    expect(a.members().map(({ name }) => name)).to.deep.equal(["a"]);
  });

  it("keeps the state of a forgotten member in its saved membership", async () => {
    const [a, b] = await startPair();

    await stopAndForget(b, a);

    expect([...memberStates(a.savedMembership())]).to.deep.equal([[b.id, "forgotten"]]);
  });

  it("recognises a member that restarts with a new port and no saved membership", async () => {
    const [a, b] = await startPair();
    await b.stop();
    await waitUntil(() => stateOf(a, "b") === "stopped");

    await cluster.start({ id: b.id, name: "b", seeds: [a.address] });

    await waitUntil(() => stateOf(a, "b") === "alive");
  });

  it("calls onForgotten before a forgotten node rejoins with the next generation", async () => {
    const [a, b] = await startPair();
    await stopAndForget(b, a);
    const statesDuringCallback: (string | undefined)[] = [];

    const restarted = await cluster.start({
      id: b.id,
      name: "b",
      savedMembership: b.savedMembership(),
      async onForgotten() {
        statesDuringCallback.push(stateOf(a, "b"));
      },
    });
    await waitUntil(
      () => stateOf(a, "b") === "alive" && restarted.savedMembership().generation === 1,
    );

    expect(statesDuringCallback).to.deep.equal([undefined]);
  });

  it("calls onForgotten when a node that has left is started again", async () => {
    const [a, b] = await startPair();
    await b.leave();
    await waitUntil(() => stateOf(a, "b") === undefined);
    let callCount = 0;

    const onForgotten = () => Promise.resolve(void callCount++);
    await cluster.start({ id: b.id, name: "b", savedMembership: b.savedMembership(), onForgotten });
    await waitUntil(() => stateOf(a, "b") === "alive");

    expect(callCount).to.equal(1);
  });

  it("does not keep trying to rejoin after it has stopped", async () => {
    const [, b] = await startPair();
    await b.leave();
    const { logger, lines } = recordingLogger();
    let finishCallback: (() => void) | undefined;
    const onForgotten = () => new Promise<void>((resolve) => (finishCallback = resolve));
    const restarted = await cluster.start({
      id: b.id,
      savedMembership: b.savedMembership(),
      onForgotten,
      logger,
    });
    await waitUntil(() => finishCallback !== undefined);

    await restarted.stop();
    finishCallback?.();
    await setImmediate();

    expect(lines.map(({ message }) => message).join()).not.to.include("will retry");
  });

  it("keeps a member that has been down for a week while mayForget refuses", async () => {
    const [a, b] = await startPair();
    const c = await cluster.start({ name: "c", seeds: [a.address] });
    await waitUntil(() => stateOf(a, "c") === "alive" && stateOf(c, "b") === "alive");
    await b.stop();
    await waitUntil(() => stateOf(c, "b") === "stopped");
    await c.stop();
    const savedMembership = c.savedMembership();
    let refusalCount = 0;

    const restarted = await cluster.start({
      id: c.id,
      name: "c",
      savedMembership: { ...savedMembership, uptimeMs: savedMembership.uptimeMs + 7 * 86_400_000 },
      mayForget() {
        refusalCount++;
        return Promise.resolve(false);
      },
    });
    await waitUntil(() => refusalCount > 0 || stateOf(restarted, "b") === undefined);

    expect(stateOf(restarted, "b")).to.equal("stopped");
  });

  it("reports an id conflict to the younger of two processes only", async () => {
    const [a, original] = await startPair({ name: "original" });
    const originalConflicts: string[] = [];
    original.on("conflict", (message) => originalConflicts.push(message));

    const copy = await cluster.start({ id: original.id, name: "copy", seeds: [a.address] });
    const copyConflicts: string[] = [];
    copy.on("conflict", (message) => copyConflicts.push(message));
    await waitUntil(() => copyConflicts.length > 0 && stateOf(a, "original") === "alive");

    expect(originalConflicts).to.deep.equal([]);
    expect(copyConflicts).to.have.length(1);
    expect(copyConflicts[0]).to.include(original.address);
  });

  it("fails to start with an invalid option", async () => {
    await rejects(cluster.start({ port: 70_000 }), TypeError);
  });

  it("fails to start with EADDRINUSE if the port is taken", async () => {
    const { port } = parseHostPort((await cluster.start()).address);

    await rejects(cluster.start({ port }), { code: "EADDRINUSE" });
  });

  it("logs an exception from a listener, and keeps running", async () => {
    const { logger, lines } = recordingLogger();
    const a = await cluster.start({ logger });
    a.on("change", () => {
      throw new Error("a bug in the listener");
    });

    const b = await cluster.start({ name: "b", seeds: [a.address] });
    await waitUntil(() => stateOf(a, "b") === "alive");
    await b.stop();
    await waitUntil(() => stateOf(a, "b") === "stopped");

    const messages = lines.map(({ message }) => message);
    expect(messages.join("\n")).to.include('"change" listener');
  });
});
