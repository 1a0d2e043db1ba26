import { createClient } from "@dnd/client";
import { DEADLINE_MS, shuffle, startCluster, waitUntil, waitUntilReady } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const CLIENTS_PER_NODE = 10;

describe("A counter that 50 clients increment at quorum through five nodes", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c", "d", "e"].map((name) => define(name));
  const values: number[] = [];

  /** Increments for as long as the condition holds, and expects each number once and no errors. */
  async function expectExactCount(key: string, shouldSend: () => boolean) {
    const errors: string[] = [];
    let sent = 0;

    const runClient = async (preferredUrl: string) => {
      const otherUrls = shuffle(nodes.map(({ url }) => url).filter((url) => url !== preferredUrl));
      await using client = createClient({
        urls: [preferredUrl, ...otherUrls],
        inOrder: true,
        timeoutMs: DEADLINE_MS,
      });

      while (errors.length === 0 && shouldSend()) {
        sent++;
        await client.increment(key, { w: "quorum" }).then(
          ({ value }) => values.push(value),
          (error: Error) => errors.push(error.message),
        );
      }
    };
    await Promise.all(
      nodes.flatMap(({ url }) => Array.from({ length: CLIENTS_PER_NODE }, () => runClient(url))),
    );

    expect(errors).to.deep.equal([]);
    expect(values.sort((a, b) => a - b)).to.deep.equal(
      Array.from({ length: sent }, (_, index) => index + 1),
    );
    for (const { client } of nodes) {
      expect(await client.get(key, { r: "quorum" })).to.equal(sent);
    }
  }

  /** The rounds of one key are serial, so a large fixed count would time out on a busy machine. */
  function awaitProgress(): Promise<void> {
    const target = values.length + nodes.length * CLIENTS_PER_NODE;
    return waitUntil(`the counter reaches ${target}`, () => values.length >= target);
  }

  before(() => startCluster(nodes));

  it("returns each number once during a rolling restart, without errors", async () => {
    let isRestarting = true;
    const restartAll = async () => {
      await awaitProgress();
      for (const node of nodes) {
        expect(await node.stop()).to.equal(0);
        await node.start();
        await Promise.all([waitUntilReady(nodes), awaitProgress()]);
      }
    };

    await Promise.all([
      restartAll().finally(() => (isRestarting = false)),
      expectExactCount("restarted", () => isRestarting),
    ]);
  });
});
