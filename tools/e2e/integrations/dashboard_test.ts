import { rm, writeFile } from "node:fs/promises";
import { DEADLINE_MS, eventually, startCluster, TEST_TIMEOUT_MS, waitUntil } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import type { Browser, Locator, Page } from "playwright-core";
import { launchBrowser } from "../support/browser.ts";
import { temporaryPath, useNodeProcesses } from "../support/fixtures.ts";

const LONG_ZONE = "z".repeat(60);
const LONG_GROUP = "g".repeat(64);
const HOUR_MS = 3_600_000;
const HEALTHY_HEADING = /healthy\.$/;

describe("The dashboard in a browser", function () {
  this.timeout(TEST_TIMEOUT_MS);
  let browser: Browser;
  let page: Page;
  let pageProblems: string[];

  before(async function () {
    browser = await launchBrowser(this);
  });

  after(() => browser?.close());

  beforeEach(async () => {
    page = await browser.newPage();
    page.setDefaultTimeout(DEADLINE_MS);
    pageProblems = recordProblems(page);
  });

  afterEach(async () => {
    await page.close();
    expect(pageProblems).to.deep.equal([]);
  });

  function heading(name: string | RegExp): Locator {
    return page.getByRole("heading", { name, exact: true });
  }

  function button(name: string): Locator {
    return page.getByRole("button", { name, exact: true });
  }

  function valueField(): Locator {
    return page.getByRole("textbox", { name: "Value" });
  }

  describe("of a three-node cluster", function () {
    const { define } = useNodeProcesses(this);
    const flags = [`--group=${LONG_GROUP}`];
    const first = define("shop-1", { flags });
    const second = define("shop-2", { flags: [...flags, "--slow-threshold=1ms"] });
    const third = define("shop-3", { flags: [...flags, `--zone=${LONG_ZONE}`] });

    before(() => startCluster([first, second, third]));

    beforeEach(async () => {
      await page.goto(first.url);
      await heading(HEALTHY_HEADING).waitFor();
    });

    it("shows a write to another node in the change feed and the key counts", async () => {
      const change = page.getByRole("row", { name: "put cart/1" });

      // The feed shows only writes made after it has connected, so the write may be repeated.
      await waitUntil("the feed shows the write", async () => {
        await second.client.put("cart/1", { items: 3 });
        return (await change.count()) > 0;
      });

      await page.getByRole("row", { name: /^shop-3 .* alive 1 / }).waitFor();
    });

    it("shows the addresses, zone, group, disk use and cache of a member under labelled columns", async () => {
      const row = page.getByRole("row", { name: /^shop-3 / });

      await row.getByText(`HTTP ${new URL(third.url).host}`).waitFor();
      await row.getByRole("cell", { name: LONG_ZONE }).waitFor();
      await row.getByRole("cell", { name: LONG_GROUP }).waitFor();
      await row.getByRole("cell", { name: /B \+ [\d.]+ MB reserve [\d.]+ .?B free$/ }).waitFor();
      await row
        .getByRole("cell", { name: /(% hits|no recent reads) [\d.]+ of [\d,]+ MiB/ })
        .waitFor();
      const titles = await page.locator(".members th").allTextContents();
      expect(titles.filter(Boolean)).to.have.length(await row.getByRole("cell").count());
    });

    it("charts the requests from before the page was opened", async () => {
      await page.goto("about:blank");
      await first.client.get("cart/1");
      await waitUntil("the node has completed an interval with a request", async () => {
        const { traffic } = await first.client.history();
        return traffic.some(({ requests }) => requests > 0);
      });

      await page.goto(first.url);

      const peakOf = (name: string) =>
        page.getByRole("figure", { name }).getByText("Peak:").textContent();
      expect(await peakOf("Requests")).not.to.equal("Peak: 0");
      expect(await peakOf("Errors")).to.equal("Peak: 0");
      expect(await peakOf("Latency")).to.match(/\d m?s$/);
    });

    it("lists the busy keys and the slow operations of other members", async () => {
      await second.client.put("large", "x".repeat(1_000_000), { w: "all" });

      const writes = page.locator(".busy-keys table", { hasText: "Writes" });
      await writes.getByRole("row", { name: "large 1" }).waitFor();
      await page.getByRole("row", { name: / 1.00 MB put large .* 127.* shop-2$/ }).waitFor();
    });

    it("fits a screen of 360 pixels, with every column in view", async () => {
      const folder = `${"long".repeat(40)}/`;
      await second.client.put(`${folder}key`, "x".repeat(100_000), { ifNoneMatch: "*" });
      await page.setViewportSize({ width: 360, height: 740 });
      const pageWidth = () => page.evaluate(() => document.documentElement.scrollWidth);
      const cellsOutOfView = () =>
        page
          .locator("td:visible")
          .evaluateAll((cells) =>
            cells
              .filter((cell) => cell.getBoundingClientRect().right > window.innerWidth)
              .map((cell) => cell.textContent),
          );

      await page.getByText(LONG_ZONE).waitFor();
      await page.locator(".slow-operations").getByText(folder).waitFor();
      expect(await pageWidth()).to.equal(360);
      expect(await cellsOutOfView()).to.deep.equal([]);

      await page.goto(`${first.url}/#keys?prefix=${folder}&key=${folder}key`);
      await valueField().waitFor();
      expect(await pageWidth()).to.equal(360);
      expect(await cellsOutOfView()).to.deep.equal([]);
    });

    it("reports the crash of a node, and its recovery", async () => {
      await third.kill();
      await heading(/degraded.*shop-3.*dead/).waitFor();
      await page.getByText(/quorum requests work/).waitFor();

      // The node remembers what happened before the page was opened.
      await page.reload();
      await page.getByText(/shop-3 has been dead since .*\d\d:\d\d:\d\d/).waitFor();
      await page.getByText("dnd forget shop-3").waitFor();
      await page.getByRole("row", { name: /^shop-3 .* dead for / }).waitFor();
      await page.locator(".events").getByText("shop-3 is dead").first().waitFor();
      await page.getByRole("img", { name: "2 replicas per key" }).waitFor();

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
      await page.getByText("No connection to shop-1").waitFor();

      await page.getByRole("link", { name: "shop-2" }).click();

      await page.getByText("Connected to shop-2").waitFor();
    });
  });

  describe("of a standalone node", () => {
    const key = "user/jack";
    let node: DndNode;
    let url: string;

    before(async () => {
      node = await createNode({ ephemeral: true, http: { webPort: 0 } });
      url = `http://${node.webAddress}`;
    });

    after(() => node.close());

    afterEach(() => node.delete(key));

    async function storedText(): Promise<string> {
      const response = await fetch(`${url}/kv/${key}`);
      return response.text();
    }

    async function openExistingKey(options: { ttlMs?: number } = {}): Promise<void> {
      await node.put(key, { id: 1 }, options);
      await page.goto(`${url}/#keys?key=${key}`);
      await eventually(async () => expect(await valueField().inputValue()).to.include("id"));
    }

    it("creates a key without rounding a large number", async () => {
      await page.goto(`${url}/#keys`);
      await page.getByRole("link", { name: "New key" }).click();
      await page.getByRole("textbox", { name: "Key", exact: true }).fill(key);
      await valueField().fill('{"id": 12345678901234567890}');

      await button("Save").click();

      await heading("Key").waitFor();
      expect(await storedText()).to.equal('{"id":12345678901234567890}');
    });

    it("does not offer to save invalid JSON", async () => {
      await openExistingKey();

      await valueField().fill('{"id": 2');

      await page.getByText("Invalid JSON").waitFor();
      expect(await button("Save").isDisabled()).to.equal(true);
    });

    it("asks for confirmation before it overwrites a concurrent write", async () => {
      await openExistingKey();
      await valueField().fill('{"id": 2}');
      await node.put(key, { id: 3 });
      await page.getByText("Another client has modified this key").waitFor();

      await button("Save").click();
      const overwrite = page.waitForRequest(
        (request) => request.method() === "PUT" && !("if-match" in request.headers()),
      );
      await button("Overwrite").click();

      // The write is unconditional, so it needs no majority.
      await overwrite;
      await button("Delete").waitFor();
      expect(await storedText()).to.equal('{"id":2}');
    });

    it("keeps the expiry time, even if the browser's clock is fast", async () => {
      await page.clock.setFixedTime(Date.now() + 2 * HOUR_MS);
      await openExistingKey({ ttlMs: HOUR_MS });
      const before = await node.entry(key);
      await valueField().fill('{"id": 2}');

      await button("Save").click();

      await eventually(async () => expect(await node.get(key)).not.to.deep.equal({ id: 1 }));
      expect(await node.entry(key)).to.deep.include({
        value: { id: 2 },
        expiresAt: before?.expiresAt,
      });
    });

    it("keeps the expiry time that another client has set since the key was loaded", async () => {
      await openExistingKey({ ttlMs: HOUR_MS });
      await valueField().fill('{"id": 2}');
      await node.touch(key, { ttlMs: 2 * HOUR_MS });
      const renewed = await node.entry(key);
      await page.getByText("Another client has modified this key").waitFor();

      await button("Save").click();
      await button("Overwrite").click();

      await eventually(async () => expect(await storedText()).to.equal('{"id":2}'));
      expect((await node.entry(key))?.expiresAt).to.equal(renewed?.expiresAt);
    });

    it("deletes a key after confirmation", async () => {
      await openExistingKey();

      await button("Delete").click();
      await button("Delete key").click();

      await page.getByText("No keys yet.").waitFor();
      expect(await node.get(key)).to.equal(undefined);
    });

    it("links to searchable documentation", async () => {
      await page.goto(url);

      await page.getByRole("link", { name: "Docs" }).click();
      await page.getByRole("searchbox").fill("restore");

      await page.getByRole("link", { name: "Backup and restore: Rehearsing a restore" }).waitFor();
    });
  });

  describe("of a node that requires a token, opened from a link on another site", () => {
    const tokenFile = temporaryPath();
    let node: DndNode;

    before(async () => {
      await writeFile(tokenFile, "read reader-token\nadmin admin-token\nread app-token app/\n");
      node = await createNode({ ephemeral: true, http: { webPort: 0 }, tokenFile });
      await node.put("readme", "Hello");
      await node.put("app/1", 1);
    });

    after(async () => {
      await node.close();
      await rm(tokenFile);
    });

    beforeEach(async () => {
      await page.setContent(`<a href="http://${node.webAddress}/#keys?key=readme">dnd</a>`);
      await page.getByRole("link").click();
    });

    async function signIn(token: string): Promise<void> {
      const tokenField = page.getByLabel("token");
      await tokenField.fill(token);
      await tokenField.press("Enter");
    }

    it("rejects an unknown token, and accepts a second attempt", async () => {
      await signIn("wrong-token");
      await page.getByText("Invalid token").waitFor();

      await signIn("reader-token");
      await valueField().waitFor();
    });

    it("explains the limits of a token with a prefix, and lets it browse its keys", async () => {
      await signIn("app-token");

      await page.getByText(/limited.*prefix/).waitFor();
      await page.getByRole("searchbox").fill("app/");
      await page.getByRole("link", { name: "app/1" }).waitFor();

      await page.getByRole("link", { name: "Cluster" }).click();
      await heading(/limited.*prefix/).waitFor();
      await button("Use another token").click();
      await signIn("reader-token");
      await heading(/standalone.*healthy/).waitFor();
    });

    it("shows a value to a reader, without any means to change it", async () => {
      await signIn("reader-token");

      await eventually(async () => expect(await valueField().inputValue()).to.equal("Hello"));
      expect(await valueField().isEditable()).to.equal(false);
      expect(await page.getByRole("button").count()).to.equal(0);
    });
  });
});

/** Collects script errors, violations of the Content Security Policy, and external requests. */
function recordProblems(page: Page): string[] {
  const problems: string[] = [];

  page.on("pageerror", (error) => problems.push(error.message));
  page.on("console", (message) => {
    if (/Content Security Policy|Uncaught/.test(message.text())) {
      problems.push(message.text());
    }
  });
  page.on("request", (request) => {
    const { hostname } = new URL(request.url());
    // Data and blob URLs have no host name.
    const isLocal = hostname === "" || hostname.startsWith("127.");
    if (!isLocal) {
      problems.push(`Request to an external host: ${request.url()}`);
    }
  });

  return problems;
}
