import { type Client, createClient } from "@dnd/client";
import { expect } from "chai";
import { setTimeout } from "node:timers/promises";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";

for (const caller of ["127.0.0.1", "this process"]) {
  describe(`The record of a destructive operation by ${caller}`, () => {
    const directory = useTemporaryDirectory();
    let node: DndNode;
    let client: Client;
    let api: Client | DndNode;
    let lines: string[];
    let nodeCount = 0;

    const newDataDir = () => `${directory()}/${nodeCount++}`;

    beforeEach(async () => {
      lines = [];
      const log = (fields: object, message = "") =>
        void lines.push(message + JSON.stringify(fields));
      const logger = { trace() {}, debug() {}, info: log, warn: log, error: log };
      node = await createNode({ name: "db1", serverPort: 0, dataDir: newDataDir(), logger });
      client = createClient({ urls: [`http://${node.httpAddress}`] });
      api = caller === "this process" ? node : client;
    });
    afterEach(() => Promise.all([client.close(), node.close()]));

    async function expectRecord(pattern: RegExp): Promise<void> {
      const matches = (text: string) => pattern.test(text) && text.includes(caller);
      const { events } = await node.history();
      expect(events.filter(({ message }) => matches(message))).to.have.length(1);
      expect(lines.filter(matches)).to.have.length(1);
    }

    it("names a forgotten member", async () => {
      const seeds = (await node.cluster()).members.map(({ address }) => address);
      const peer = await createNode({ name: "db2", dataDir: newDataDir(), seeds });
      const { node: id } = await peer.cluster();
      await peer.ready().finally(() => peer.close());
      const signal = AbortSignal.timeout(10_000);
      while ((await node.cluster()).members.every(({ state }) => state === "alive")) {
        await setTimeout(20, undefined, { signal });
      }

      for (const inexact of ["", "db", id.slice(0, 3)]) {
        expect(await api.forget(inexact).catch(String)).to.include(`db2 (${id})`);
      }
      await api.forget(id, { force: true });

      await expectRecord(/db2 .*forgotten with force/);
    });

    it("has the old and the new replication factor", async () => {
      await api.setRing({ replicas: 3 });
      await api.setRing({ replicas: 1 });

      await expectRecord(/from 3 to 1/);
    });

    it("is not displaced by refused requests to leave", async () => {
      const seeds = [node.gossipAddress];
      const peer = await createNode({ name: "db2", dataDir: newDataDir(), seeds });
      await peer.ready().finally(() => peer.close());
      await api.setRing({ replicas: 2 });

      for (let count = 0; count < 100; count++) {
        expect(await node.leave().catch(String)).to.include("Cannot leave");
      }

      await expectRecord(/from 3 to 2/);
    });

    it("precedes a decommission", async () => {
      await api.leave();

      expect(lines.join()).to.include(
        `db1 is trying to leave the cluster, on a request from ${caller}`,
      );
    });
  });
}
