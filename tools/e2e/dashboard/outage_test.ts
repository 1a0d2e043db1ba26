import { startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { useTab } from "./_test_tab.ts";

describe("The dashboard of a node whose two peers are dead", function () {
  const tab = useTab(this);
  const { button, link, text, valueField, showsValue } = tab;
  const { define } = useNodeProcesses(this);
  // The dashboard must not depend on the node's default level.
  const survivor = define("a", { flags: ["--consistency=quorum"] });
  const peers = [define("b"), define("c")];

  before(async () => {
    await startCluster([survivor, ...peers]);
    await survivor.client.put("plain", "old", { w: "all" });
    await survivor.client.put("expiring", "old", { w: "all", ttlMs: 3_600_000 });
    await Promise.all(peers.map((peer) => peer.kill()));
  });

  it("marks a list and a value as degraded, and counts those requests", async () => {
    await tab.page.goto(`${survivor.url}/#keys?key=plain`);

    await text(/Degraded: .* this value/).waitFor();
    await text(/Degraded: .* this list/).waitFor();
    await link("Cluster").click();
    await text(/a has answered \d+ requests without a majority/).waitFor();
    await text("The default level of a is quorum").waitFor();
  });

  it("does not claim that no key has changed, which the peers might have done", async () => {
    await tab.page.goto(survivor.url);

    await text(/Degraded: .* this list/).waitFor();
    expect(await text("No changes").count()).to.equal(0);
  });

  it("marks the absence of a key as degraded", async () => {
    await tab.page.goto(`${survivor.url}/#keys?key=absent`);

    await text("This key does not exist.").waitFor();
    await text(/Degraded: .* this value/).waitFor();
  });

  it("says that a save was not stored, and stores it as degraded if asked", async () => {
    await tab.page.goto(`${survivor.url}/#keys?key=plain`);
    await showsValue("old");
    const newText = "new\n".repeat(30);
    await valueField().fill(newText);

    await button("Save").click();
    await tab.showsOnScreen(text("Not saved"));
    expect(await survivor.client.get("plain", { r: "one" })).to.equal("old");
    await tab.readAndClick("Save anyway");

    await text("Saved, but degraded").waitFor();
    expect(await survivor.client.get("plain", { r: "one" })).to.equal(newText);
  });

  it("does not create a key that the node has, even if the write may degrade", async () => {
    await tab.page.goto(`${survivor.url}/#keys?prefix=expiring&key=`);
    await valueField().fill("new");

    await button("Save").click();
    await tab.readAndClick("Save anyway");

    await text("already exists").waitFor();
    expect(await survivor.client.get("expiring", { r: "one" })).to.equal("old");
  });

  it("explains that it cannot keep an expiry time", async () => {
    await tab.page.goto(`${survivor.url}/#keys?key=expiring`);
    await showsValue("old");
    await valueField().fill("new");

    await button("Save").click();

    await text(/Not saved.*enter a new TTL/).waitFor();
    expect(await survivor.client.get("expiring", { r: "one" })).to.equal("old");
  });
});
