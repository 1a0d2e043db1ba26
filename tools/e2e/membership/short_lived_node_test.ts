import { GENEROUS_TIMEOUT, waitUntilSettled } from "@dnd/harness";
import type { DndNode } from "@dnd/server";
import { expect } from "chai";
import { useEmbeddedNodes } from "../support/fixtures.ts";
import { generateKeys } from "../support/steps.ts";

describe("A script that embeds a node, writes one key and closes", function () {
  const { start } = useEmbeddedNodes(this);
  let seed: DndNode;
  let permanent: DndNode[];

  const join = (name: string) => start(name, { profile: "local", seeds: [seed.gossipAddress] });

  beforeEach(async () => {
    seed = await start("a", { profile: "local" });
    permanent = [seed, await join("b"), await join("c")];
    await waitUntilSettled(permanent);
  });

  it("leaves a healthy cluster behind after three runs, and can rejoin later", async () => {
    const keys = generateKeys(3);
    for (const key of keys) {
      await using script = await join(key);
      await script.put(key, key, GENEROUS_TIMEOUT);
    }

    await waitUntilSettled(permanent);
    for (const key of keys) {
      expect(await seed.get(key, { r: "quorum", ...GENEROUS_TIMEOUT })).to.equal(key);
    }

    await waitUntilSettled([...permanent, await join("key0")]);
  });
});
