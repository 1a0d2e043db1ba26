import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseHostPort } from "@dnd/gossip";
import { expect } from "chai";
import { eventually, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS } from "../../_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import type { NodeOptions } from "../../options.ts";

const REFUSAL = { code: "invalid-argument", message: /dataDir.*@dnd\/client/ };
/** No node listens here, so a node with this seed keeps waiting. */
const SILENT_SEED = "127.0.0.1:1";

for (const [kind, otherKind] of [
  ["ephemeral", "durable"],
  ["durable", "ephemeral"],
] as const) {
  describe(`A node that is ${kind}, beside one that is ${otherKind},`, function () {
    this.timeout(TEST_TIMEOUT_MS);
    const nodes: DndNode[] = [];
    let directory: string;

    beforeEach(async () => {
      directory = await mkdtemp(join(tmpdir(), "dnd-test-"));
    });
    afterEach(async () => {
      await Promise.all(nodes.splice(0).map((node) => node.close()));
      await rm(directory, { recursive: true, force: true });
    });

    async function start(storage: typeof kind, options: NodeOptions = {}): Promise<DndNode> {
      const dataDir = storage === "durable" ? join(directory, options.name ?? storage) : undefined;
      const node = await createNode({
        dataDir,
        ephemeral: dataDir === undefined,
        profile: "local",
        ...options,
      });
      nodes.push(node);
      return node;
    }

    async function expectAlone(node: DndNode): Promise<void> {
      expect((await node.cluster()).members).to.have.length(1);
    }

    it("is refused at its seed, and can then start on its own", async () => {
      const seed = await start(otherKind);
      const node = await start(kind, { seeds: [seed.gossipAddress] });

      await Promise.all([
        assert.rejects(node.ready(GENEROUS_TIMEOUT), REFUSAL),
        assert.rejects(node.put("key", 1, GENEROUS_TIMEOUT), REFUSAL),
      ]);

      expect(await node.closed).to.include({ code: REFUSAL.code });
      await (await start(kind)).ready(GENEROUS_TIMEOUT);
      await expectAlone(seed);
    });

    it("is refused by join(), and keeps serving its own data", async () => {
      const [node, other] = await Promise.all([start(kind), start(otherKind)]);
      await node.put("key", 1, GENEROUS_TIMEOUT);

      await assert.rejects(node.join([other.gossipAddress]), REFUSAL);

      expect(await node.get("key", GENEROUS_TIMEOUT)).to.equal(1);
      await expectAlone(other);
    });

    it("founds no cluster with it", async () => {
      const other = await start(otherKind, { seeds: [SILENT_SEED] });
      const node = await start(kind, { seeds: [other.gossipAddress] });

      await assert.rejects(node.init({ expect: 2, ...GENEROUS_TIMEOUT }), REFUSAL);

      expect((await node.cluster()).clusterId).to.equal(null);
    });

    it("founds a cluster although the other is waiting for it, which is then refused", async () => {
      const seed = await start(kind, { name: "seed", seeds: [SILENT_SEED] });
      const node = await start(kind, { seeds: [seed.gossipAddress] });
      const stray = await start(otherKind, { seeds: [node.gossipAddress] });

      await eventually(() =>
        assert.rejects(node.init({ expect: 3, timeoutMs: 1_000 }), { message: REFUSAL.message }),
      );
      // The seed never joins, because its own seed is silent, so `init` cannot finish.
      void node.init(GENEROUS_TIMEOUT).catch(() => undefined);

      await assert.rejects(stray.ready(GENEROUS_TIMEOUT), REFUSAL);
    });

    it("declines its invitation, and both say why", async () => {
      const placeholder = await start(otherKind, { name: "placeholder" });
      const inviter = await start(otherKind, { seeds: [placeholder.gossipAddress] });
      await inviter.ready(GENEROUS_TIMEOUT);
      await placeholder.leave();

      const node = await start(kind, { port: parseHostPort(placeholder.gossipAddress).port });

      for (const each of [node, inviter]) {
        await eventually(async () => {
          const { issues = [] } = await each.readiness();
          expect(issues.map(({ message }) => message).join()).to.match(REFUSAL.message);
        });
        await expectAlone(each);
      }
    });

    it("is refused by moveTo before it leaves its own cluster", async () => {
      const [node, other] = await Promise.all([start(kind), start(otherKind)]);
      const [own, target] = await Promise.all([node.cluster(), other.cluster()]);
      await node.close();

      const move = { seeds: [other.gossipAddress], moveTo: target.clusterId ?? "" };
      await assert.rejects(start(kind, move), REFUSAL);

      if (kind === "durable") {
        expect(await (await start(kind)).cluster()).to.include({ clusterId: own.clusterId });
      }
    });
  });
}
