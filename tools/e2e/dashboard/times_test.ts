// The dashboard shows when something has happened in the cluster, whenever the browser hears of it
// and whatever its clock says.
import { waitUntil } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import type { Locator } from "playwright-core";
import { useTab } from "./_test_tab.ts";

const HOUR_MS = 3_600_000;
const SKEWS_MS = { ahead: 27 * HOUR_MS, behind: -27 * HOUR_MS };

/** The page shows whole seconds, and learns the node's clock to a second. */
const PRECISION_MS = 2000;

describe("The times on the dashboard", function () {
  const tab = useTab(this);
  const { button, text, valueField, showsValue } = tab;
  let node: DndNode;

  before(async () => {
    node = await createNode({ ephemeral: true, http: { webPort: 0 } });
  });

  after(() => node?.close());

  const feedRow = (name: string) => tab.page.locator(".feed").getByRole("row", { name });

  async function openFeed(): Promise<void> {
    await tab.page.goto(`http://${node.webAddress}`);
    await text("No changes since").waitFor();
  }

  /** Asserts that an element shows a time of day between two timestamps. */
  async function expectTime(element: Locator, from: number, to?: number): Promise<void> {
    const shown = /\d\d:\d\d:\d\d/.exec((await element.textContent()) ?? "")?.[0];
    const times: string[] = [];
    for (let time = from - PRECISION_MS; time <= (to ?? Date.now()) + PRECISION_MS; time += 1000) {
      times.push(new Date(time).toLocaleTimeString("en-GB"));
    }
    expect(times).to.include(shown);
  }

  it("dates a delete and an expiry when they have happened, and not when they arrive", async () => {
    await openFeed();
    const startedAt = Date.now();
    let endedAt = 0;

    // A page whose script is paused receives no events.
    const devTools = await tab.page.context().newCDPSession(tab.page);
    await devTools.send("Debugger.enable");
    await devTools.send("Debugger.pause");
    try {
      await node.put("deleted", 1);
      await node.delete("deleted");
      await node.put("expired", 1, { ttlMs: 500 });
      endedAt = Date.now() + 500;
      await waitUntil("the events are late", () => Date.now() > endedAt + 2 * PRECISION_MS);
    } finally {
      await devTools.send("Debugger.disable");
    }

    await expectTime(feedRow("delete deleted"), startedAt, endedAt);
    await expectTime(feedRow("expire expired"), startedAt, endedAt);
  });

  it("gives only a bound for the expiry of a value whose write it has not seen", async () => {
    await node.put("earlier", 1, { ttlMs: 6000 });
    const expiresAt = (await node.entry("earlier"))?.expiresAt ?? 0;

    await openFeed();

    expect(await feedRow("expire earlier").textContent()).to.match(/^by /);
    await expectTime(feedRow("expire earlier"), expiresAt);
  });

  for (const [direction, skewMs] of Object.entries(SKEWS_MS)) {
    describe(`in a browser whose clock is 27 hours ${direction}`, () => {
      beforeEach(() => tab.page.clock.setSystemTime(Date.now() + skewMs));

      it("has the node's time for the start of the feed, and for the last response", async () => {
        const startedAt = Date.now();
        await openFeed();
        await expectTime(text("No changes since"), startedAt);

        await tab.page.route(/./, (route) => route.abort());

        await expectTime(text("shows its last response"), startedAt);
      });

      it("has the age of a key, and no date for today", async () => {
        await node.put("age/new", 1);

        await tab.page.goto(`http://${node.webAddress}/#keys?prefix=age/&key=age/new`);

        await text(/^\d\d:\d\d:\d\d, (just now|\d+ seconds ago)$/).waitFor();
        await tab.page.getByRole("row", { name: /^age\/new .* (just now|seconds ago)$/ }).waitFor();
      });

      it("has the times of a save before it has read the key again", async () => {
        await node.put("saved", "old");
        await tab.page.goto(`http://${node.webAddress}/#keys?key=saved`);
        await showsValue("old");
        await tab.page.route(/explain/, () => undefined);
        await valueField().fill("new");
        await tab.page.getByLabel("TTL").fill("1h30m");
        const startedAt = Date.now();

        await button("Save").click();
        await text("Saved.").waitFor();

        const ttlMs = 1.5 * HOUR_MS;
        const field = (name: string) => tab.page.locator(`dt:text-is("${name}") + dd`);
        await expectTime(field("Modified"), startedAt);
        await expectTime(field("Expires"), startedAt + ttlMs, Date.now() + ttlMs);
      });
    });
  }
});
