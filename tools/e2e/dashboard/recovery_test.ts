import { eventually, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { useTab } from "./_test_tab.ts";

describe("The dashboard of a node whose two peers pause and return", function () {
  const tab = useTab(this);
  const { button, text, showsValue } = tab;
  const { define } = useNodeProcesses(this);
  const survivor = define("a");
  const peers = [define("b"), define("c")];

  const pause = () => peers.forEach((peer) => peer.pause());
  const resume = () => peers.forEach((peer) => peer.resume());

  before(() => startCluster([survivor, ...peers]));
  afterEach(resume);

  function showsNoWarning(): Promise<unknown> {
    const warnings = tab.page.getByText(/Out of date|Degraded:|but degraded|unreachable/);
    return eventually(async () => expect(await warnings.allTextContents()).to.deep.equal([]));
  }

  it("does not call the feed out of date while its rows arrive", async () => {
    await tab.page.goto(survivor.url);
    await text("No changes since").waitFor();
    // The client checks a node that is cut off. Let no such check succeed after the peers' return.
    await tab.page.route(/health\/ready/, () => undefined);
    pause();
    await tab.page.waitForRequest(/health\/ready/);
    await text(/Degraded: .* this list/).waitFor();

    resume();
    await eventually(() => survivor.client.put("later", 1, { w: "all" }));

    await tab.page.locator(".feed").getByRole("link", { name: "later" }).first().waitFor();
    await showsNoWarning();
  });

  it("ends the warning of a degraded save, whose new TTL has kept the value", async () => {
    await eventually(() => survivor.client.put("saved", "old", { w: "all" }));
    await tab.page.goto(`${survivor.url}/#keys?key=saved`);
    await showsValue("old");
    pause();
    await tab.page.getByLabel("TTL").fill("1h");
    await button("Save").click();
    await tab.readAndClick("Save anyway");
    await text("Saved, but degraded").waitFor();

    resume();

    await text("Saved.").waitFor();
    await showsNoWarning();
    const item = await survivor.client.entry("saved");
    expect(item).to.include({ value: "old" }).and.to.have.property("expiresAt");
  });

  it("does not read an unchanged value again until the majority returns", async () => {
    await eventually(() => survivor.client.put("large", "old", { w: "all" }));
    await tab.page.goto(`${survivor.url}/#keys?key=large`);
    await showsValue("old");
    pause();
    await text(/Degraded: .* this value/).waitFor();

    const urls: string[] = [];
    tab.page.on("request", (request) => /large/.test(request.url()) && urls.push(request.url()));
    await eventually(async () => {
      const polls = urls.map((url) => (/explain/.test(url) ? "explain" : "read"));
      expect(polls.join()).to.include("explain,explain");
    });

    resume();
    await showsNoWarning();
  });

  it("ends the warning of a degraded delete", async () => {
    await eventually(() => survivor.client.put("deleted", "old", { w: "all" }));
    await tab.page.goto(`${survivor.url}/#keys?key=deleted`);
    await showsValue("old");
    pause();
    await button("Delete").click();
    await tab.readAndClick("Delete key");
    await tab.readAndClick("Delete anyway");
    await text("Deleted, but degraded").waitFor();

    resume();

    await text("Deleted.").waitFor();
    await showsNoWarning();
  });
});
