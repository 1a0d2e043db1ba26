import { DEADLINE_MS, startCluster, waitUntil, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { useTab } from "./_test_tab.ts";

const LONG_ZONE = "z".repeat(60);
const LONG_GROUP = "g".repeat(64);
const HEALTHY_HEADING = /healthy\.$/;

describe("The cluster page of three nodes", function () {
  const tab = useTab(this);
  const { heading } = tab;
  const { define } = useNodeProcesses(this);
  const flags = [`--group=${LONG_GROUP}`];
  const first = define("shop-1", { flags });
  const second = define("shop-2", { flags: [...flags, "--slow-threshold=1ms"] });
  const third = define("shop-3", { flags: [...flags, `--zone=${LONG_ZONE}`] });
  const fourth = define("shop-4", { flags });

  before(() => startCluster([first, second, third]));

  beforeEach(async () => {
    await tab.page.goto(first.url);
    await heading(HEALTHY_HEADING).waitFor();
  });

  it("shows a write to another node in the change feed and the key counts", async () => {
    const change = tab.page.getByRole("row", { name: "put cart/1" });

    // The feed shows only writes made after it has connected, so the write may be repeated.
    await waitUntil("the feed shows the write", async () => {
      await second.client.put("cart/1", { items: 3 });
      return (await change.count()) > 0;
    });

    await tab.page.getByRole("row", { name: /^shop-3 .* alive 1 / }).waitFor();
  });

  it("shows the addresses, zone, group, disk use and cache of a member under labelled columns", async () => {
    const row = tab.page.getByRole("row", { name: /^shop-3 / });

    await row.getByText(`HTTP ${new URL(third.url).host}`).waitFor();
    await row.getByRole("cell", { name: LONG_ZONE }).waitFor();
    await row.getByRole("cell", { name: LONG_GROUP }).waitFor();
    await row.getByRole("cell", { name: /B \+ [\d.]+ MB reserve [\d.]+ .?B free$/ }).waitFor();
    await row
      .getByRole("cell", { name: /(% hits|no recent reads) [\d.]+ of [\d,]+ MiB/ })
      .waitFor();
    const titles = await tab.page.locator(".members th").allTextContents();
    expect(titles.filter(Boolean)).to.have.length(await row.getByRole("cell").count());
  });

  it("charts the requests from before the page was opened", async () => {
    await tab.page.goto("about:blank");
    await first.client.get("cart/1");
    await waitUntil("the node has completed an interval with a request", async () => {
      const { traffic } = await first.client.history();
      return traffic.some(({ requests }) => requests > 0);
    });

    await tab.page.goto(first.url);

    const peakOf = (name: string) =>
      tab.page.getByRole("figure", { name }).getByText("Peak:").textContent();
    expect(await peakOf("Requests")).not.to.equal("Peak: 0");
    expect(await peakOf("Errors")).to.equal("Peak: 0");
    expect(await peakOf("Latency")).to.match(/\d m?s$/);
  });

  it("lists the busy keys and the slow operations of other members", async () => {
    await second.client.put("large", "x".repeat(1_000_000), { w: "all" });
    await tab.button("Time").click();

    const writes = tab.page.locator(".busy-keys table", { hasText: "Writes" });
    await writes.getByRole("row", { name: "large ~1" }).waitFor();
    await tab.page.getByRole("row", { name: / 1.00 MB put large .* 127.* shop-2$/ }).waitFor();
  });

  it("fits a screen of 360 pixels, with every column in view", async () => {
    const folder = `${"long".repeat(40)}/`;
    await second.client.put(`${folder}key`, "x".repeat(100_000), { ifNoneMatch: "*" });
    await tab.button("Time").click();
    await tab.page.setViewportSize({ width: 360, height: 740 });
    const pageWidth = () => tab.page.evaluate(() => document.documentElement.scrollWidth);
    const cellsOutOfView = () =>
      tab.page
        .locator("td:visible")
        .evaluateAll((cells) =>
          cells
            .filter((cell) => cell.getBoundingClientRect().right > window.innerWidth)
            .map((cell) => cell.textContent),
        );

    await tab.page.getByText(LONG_ZONE).waitFor();
    await tab.page.locator(".slow-operations").getByText(folder).first().waitFor();
    expect(await pageWidth()).to.equal(360);
    expect(await cellsOutOfView()).to.deep.equal([]);

    await tab.page.goto(`${first.url}/#keys?prefix=${folder}&key=${folder}key`);
    await tab.valueField().waitFor();
    expect(await pageWidth()).to.equal(360);
    expect(await cellsOutOfView()).to.deep.equal([]);
  });

  it("calls a leaving member that, and counts each key once throughout a join and a leave", async () => {
    const keyCount = 30_000;
    const lines = Array.from(
      { length: keyCount },
      (_, index) => `{"key":"bulk/${index}","value":"1"}`,
    );
    await first.client.import(lines);
    await waitUntilSettled([first, second, third]);
    const figure = tab.page.locator(".ring .figure");
    await figure.getByText(/^30,0/).waitFor();
    const shown = new Set<string>();
    const sampler = setInterval(
      () => void figure.textContent().then((each) => shown.add(String(each))),
      100,
    );

    try {
      await fourth.start([first]);
      await waitUntilSettled([first, second, third, fourth]);
      // The handoff cannot finish while one of its receivers is frozen.
      second.pause();
      third.pause();
      const leaving = fourth.client.leave();
      await tab.page.getByRole("row", { name: /^shop-4 .* leaving / }).waitFor();
      second.resume();
      third.resume();
      await leaving;
      await heading(HEALTHY_HEADING).waitFor();
    } finally {
      clearInterval(sampler);
    }

    for (const each of [...shown].filter((count) => !count.includes("–"))) {
      expect(Number(each.replace(/\D/g, "")), each).to.be.closeTo(keyCount, 0.03 * keyCount);
    }
  });

  it("reports the crash of a node, and its recovery", async () => {
    await third.kill();
    await heading(/degraded.*shop-3.*dead/).waitFor();
    await tab.page.getByText(/quorum requests work/).waitFor();

    // The node remembers what happened before the page was opened.
    await tab.page.reload();
    await tab.page.getByText(/shop-3 has been dead since .*\d\d:\d\d:\d\d/).waitFor();
    await tab.page.getByText("dnd forget shop-3").waitFor();
    await tab.page.getByRole("row", { name: /^shop-3 .* dead for / }).waitFor();
    await tab.page.locator(".events").getByText("shop-3 is dead").first().waitFor();
    await tab.page.getByRole("img", { name: "2 replicas per key" }).waitFor();

    const replacementDelayMs = async () => {
      const { members } = await first.client.cluster();
      const { stateSince, replaceAt } = members.find(({ id }) => id === third.id) ?? {};
      return replaceAt && Date.parse(replaceAt) - Date.parse(stateSince ?? "");
    };
    expect(await replacementDelayMs()).to.be.closeTo(600_000, DEADLINE_MS);

    await third.start();
    await heading(HEALTHY_HEADING).waitFor();
    expect(await replacementDelayMs()).to.equal(null);
  });

  it("links to the other members once its own node is gone", async () => {
    await first.kill();
    await tab.page.getByText("No connection to shop-1").waitFor();

    await tab.page.getByRole("link", { name: "shop-2" }).click();

    await tab.page.getByText("Connected to shop-2").waitFor();
  });
});
