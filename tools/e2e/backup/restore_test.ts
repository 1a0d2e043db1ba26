import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { Item } from "@dnd/client";
import { type NodeProcess, startCluster, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { listKeys, quarantineDirectories, readinessIssues } from "../support/steps.ts";
import {
  DAY_MS,
  expectSamples,
  snapshot,
  useDirectory,
  writeOldValues,
  writeSamples,
} from "./_test_utils.ts";

/** Writes new keys with a quorum as fast as each node allows, and deletes every other one. */
function startLoad(nodes: readonly NodeProcess[]) {
  const acknowledged = { kept: [] as string[], deleted: [] as string[] };
  let isStopped = false;

  const workers = nodes.map(async ({ name, client }) => {
    for (let sequence = 0; !isStopped; sequence++) {
      const key = `load/${name}/${sequence}`;
      await client.put(key, sequence, { w: "quorum" });
      if (sequence % 2 === 0) {
        acknowledged.kept.push(key);
      } else {
        await client.delete(key, { w: "quorum" });
        acknowledged.deleted.push(key);
      }
    }
  });

  return {
    acknowledged,
    async stop(): Promise<void> {
      isStopped = true;
      await Promise.all(workers);
    },
  };
}

/** Queues the request at a paused node, so that hints and routine repairs get no head start. */
async function saveOnResume(node: NodeProcess, file: string): Promise<void> {
  const request = get(`${node.url}/snapshot`, { agent: false });
  await once(request, "finish");
  node.resume();

  const [response] = (await once(request, "response")) as [IncomingMessage];
  if (response.statusCode !== 200) {
    expect.fail(await text(response));
  }
  await writeFile(file, response);
}

describe("A snapshot of three nodes", function () {
  const { define } = useNodeProcesses(this);
  const directory = useDirectory(this);
  const a = define("a", { redis: true });
  const b = define("b");
  const c = define("c");
  const nodes = [a, b, c];

  before(async () => {
    // The old cluster runs in the past, so that the restore command also runs eight days later.
    nodes.forEach((node) => (node.clockOffsetMs = -8 * DAY_MS));
    await startCluster(nodes);
  });

  afterEach(() => c.resume());

  it("has the writes and deletes that its node has just missed", async () => {
    const file = join(directory, "missed.tar");
    await writeOldValues(a);
    c.pause();
    // Until then, the writes would wait in the sockets of the paused node.
    await waitUntil("the peers have given up on the paused node", async () => {
      const views = await Promise.all([a, b].map(({ client }) => client.cluster()));
      return views.every(({ members }) =>
        members.some(({ id, state }) => id === c.id && state === "dead"),
      );
    });
    const samples = await writeSamples(a);

    await saveOnResume(c, file);

    const restored = define("restored", { redis: true });
    await snapshot("restore", file, `--data-dir=${restored.dataDir}`);
    await startCluster([restored]);
    await expectSamples(restored, samples);
    await restored.kill();
  });

  describe("that was saved under load, and is restored eight days later", () => {
    const file = join(directory, "load.tar");
    const first = define("first", { redis: true });
    const second = define("second", { redis: true });
    const third = define("third");
    let samples: Item[];
    let acknowledged: { kept: string[]; deleted: string[] };

    async function expectAcknowledged(node: NodeProcess): Promise<void> {
      await expectSamples(node, samples);
      const keys = await listKeys(node);
      expect(keys).to.include.members(acknowledged.kept);
      expect(keys.filter((key) => acknowledged.deleted.includes(key))).to.deep.equal([]);
    }

    before(async () => {
      await waitUntilSettled(nodes);
      await writeOldValues(a);
      samples = await writeSamples(a);
      await a.client.put("short-lived", "value", { w: "quorum", ttlMs: 7 * DAY_MS });
      await waitUntil(
        "there is a purge horizon",
        async () => (await b.client.ring()).purgeHorizon !== null,
      );

      const load = startLoad(nodes);
      try {
        await waitUntil("the load has begun", () => load.acknowledged.deleted.length >= 20);
        acknowledged = structuredClone(load.acknowledged);
        await snapshot("save", file, `--url=${b.url}`);
      } finally {
        await load.stop();
      }
      await Promise.all(nodes.map((node) => node.kill()));

      await snapshot("restore", file, `--data-dir=${first.dataDir}`);
      await startCluster([first]);
    });

    it("has every write and delete from before the command", () => expectAcknowledged(first));

    it("lacks a value that has expired since", async () => {
      expect(await first.client.get("short-lived")).to.equal(undefined);
    });

    it("grows to three healthy nodes, which no longer depend on the first", async () => {
      await Promise.all([second.start([first]), third.start([first])]);
      await waitUntilSettled([first, second, third]);
      for (const node of [first, second, third]) {
        expect(await readinessIssues(node), node.name).to.deep.equal([]);
        expect(quarantineDirectories(node), node.name).to.deep.equal([]);
      }

      await first.kill();

      await expectAcknowledged(second);
    });
  });
});
