import { eventually } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import { useTab } from "./_test_tab.ts";

describe("The age of the dashboard's figures", function () {
  const tab = useTab(this);
  const { heading, button, text } = tab;
  let node: DndNode;

  before(async () => {
    node = await createNode({ ephemeral: true, http: { webPort: 0 } });
  });

  after(() => node?.close());

  beforeEach(async () => {
    await tab.page.goto(`http://${node.webAddress}`);
    await heading(/healthy/).waitFor();
    await text("No changes since").waitFor();
    await heading("Slow operations").waitFor();
  });

  function staleTitles(): Promise<string[]> {
    return tab.page.locator("section:has(.stale-note) > h2:first-child").allTextContents();
  }

  function showsAsStale(titles: string[]): Promise<unknown> {
    return eventually(async () => expect(await staleTitles()).to.deep.equal(titles));
  }

  /** Headless Chromium never hides a tab, so the page is told that it is hidden. */
  function setHidden(isHidden: boolean): Promise<void> {
    return tab.page.evaluate(async (value) => {
      Object.defineProperty(document, "hidden", { value, configurable: true });
      document.dispatchEvent(new Event("visibilitychange"));
      await new Promise((resolve) => setTimeout(resolve, 300));
    }, isHidden);
  }

  async function reportSlowOperations(durationsMs: readonly number[]): Promise<void> {
    await tab.page.route(/\/top/, async (route) => {
      const slowOperations = durationsMs.map((durationMs, index) => ({
        ...{ time: new Date().toJSON(), node: "a", api: "http", command: "put", client: "c" },
        ...{ key: `key${index}`, sizeBytes: 1, queuedMs: 0, durationMs },
      }));
      const response = await route.fetch();
      await route.fulfill({ response, json: { ...(await node.top()), slowOperations } });
    });
  }

  it("has no list that takes the page's scroll, or that the scroll pauses", async () => {
    const durationsMs = Array.from({ length: 100 }, () => 200);
    await reportSlowOperations(durationsMs);
    const events = Array(50).fill({
      time: new Date().toJSON(),
      level: "info",
      message: "An event",
    });
    await tab.page.route(/\/history/, async (route) =>
      route.fulfill({ response: await route.fetch(), json: { ...(await node.history()), events } }),
    );
    await tab.page.reload();
    await text("An event").waitFor();

    await text("key0").hover();
    await tab.page.mouse.wheel(0, 50);
    const scrollingLists = await tab.page.locator("main *").evaluateAll((elements) =>
      elements
        .filter((each) => each.scrollHeight > each.clientHeight)
        .filter((each) => getComputedStyle(each).overflowY === "auto")
        .map((each) => each.getAttribute("class") ?? each.tagName),
    );
    expect(scrollingLists).to.deep.equal([]);

    durationsMs.push(900);
    await text("key100").waitFor();
    await button("Show all 101").click();
    await text("key99").waitFor();
  });

  it("marks what comes from the ring while only that fails, and gives no verdict", async () => {
    await tab.page.route(/\/ring/, (route) => route.fulfill({ status: 500, body: "" }));

    await heading(/health.*unknown/).waitFor();
    await showsAsStale(["Partition assignment", "Members"]);

    await tab.page.unroute(/\/ring/);
    await heading(/healthy/).waitFor();
    await showsAsStale([]);
  });

  it("marks the activity while only its request hangs", async () => {
    await tab.page.route(/\/top/, () => undefined);

    await showsAsStale(["Busiest keys of the last minute"]);
  });

  it("marks the feed while only its watch fails", async () => {
    await tab.page.route(/\/watch/, (route) => route.abort());
    await tab.page.reload();

    await showsAsStale(["Recent changes to keys"]);
    expect(await text("No changes").count()).to.equal(0);
  });

  it("marks everything from the moment that a hidden tab returns, until it is updated", async () => {
    await setHidden(true);
    await tab.page.route(/./, () => undefined);

    await setHidden(false);

    expect(await heading(/healthy/).count()).to.equal(0);
    expect(await staleTitles()).to.have.length(await tab.page.locator("section").count());
  });

  it("says that the feed has missed the time in which the tab was hidden", async () => {
    await setHidden(true);
    await node.put("missed", 1);

    await setHidden(false);

    await text("may have been missed").waitFor();
    await showsAsStale([]);
  });

  it("shows the slowest operation first, sorts by any column, and can be paused", async () => {
    const durationsMs = [20, 900, 50];
    await reportSlowOperations(durationsMs);
    const keys = () => tab.page.locator(".slow-operations td.key").allTextContents();
    await eventually(async () => expect(await keys()).to.deep.equal(["key1", "key2", "key0"]));

    await button("Key").click();
    await button("Pause").click();
    durationsMs.push(1);
    await tab.page.waitForResponse(/\/top/);
    await tab.page.waitForResponse(/\/ring/);
    expect(await keys()).to.deep.equal(["key0", "key1", "key2"]);

    await button("Resume").click();
    await eventually(async () => expect(await keys()).to.include("key3"));
  });
});
