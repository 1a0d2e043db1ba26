import { DEADLINE_MS, TEST_TIMEOUT_MS, waitUntil } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import type { Browser, Locator, Page } from "playwright-core";
import { launchBrowser } from "../support/browser.ts";

const METHOD_BY_QUERY = {
  get: "dnd.get()",
  "dnd.get": "dnd.get()",
  "transact()": "dnd.transact()",
  "tx.put()": "tx.put()",
};

function isInView(element: Element): boolean {
  const { x, y, height } = element.getBoundingClientRect();
  return element.contains(document.elementFromPoint(x + 5, y + height / 2));
}

describe("The documentation in a browser", function () {
  this.timeout(TEST_TIMEOUT_MS);
  let browser: Browser;
  let node: DndNode;
  let page: Page;

  before(async function () {
    browser = await launchBrowser(this);
    node = await createNode({ ephemeral: true, http: {} });
    page = await browser.newPage();
    page.setDefaultTimeout(DEADLINE_MS);
  });

  after(async () => {
    await browser?.close();
    await node?.close();
  });

  // This page is in a subdirectory, so it also exercises the relative URLs.
  beforeEach(() => page.goto(`http://${node.httpAddress}/docs/api/index.md`));

  it("says when a search has no results, and restores the navigation afterwards", async () => {
    await page.getByRole("searchbox").fill("<xyzzy>");
    await page.getByText("No results for “<xyzzy>”").waitFor();

    await page.getByRole("searchbox").clear();
    await page.getByRole("link", { name: "Guarantees" }).waitFor();
  });

  for (const [query, method] of Object.entries(METHOD_BY_QUERY)) {
    it(`lists ${method} first for "${query}", and opens it on Enter`, async () => {
      await page.getByRole("searchbox").pressSequentially(query);
      const firstResult = await page.locator("li.result").first().textContent();
      expect(firstResult).to.equal(`Reference: ${method}`);

      await page.keyboard.press("Enter");

      expect(await page.locator(":target").textContent()).to.equal(method);
    });
  }

  it("opens the first result if Enter comes before the index has loaded", async () => {
    await using tab = await browser.newPage();
    tab.setDefaultTimeout(DEADLINE_MS);
    const pressed = Promise.withResolvers<void>();
    await tab.route("**/search.json", (route) => pressed.promise.then(() => route.continue()));
    await tab.goto(`http://${node.httpAddress}/docs/reference.md`);

    await tab.getByRole("searchbox").fill("get");
    await tab.keyboard.press("Enter");
    pressed.resolve();

    expect(await tab.locator(":target").textContent()).to.equal("dnd.get()");
  });

  it("stays on the page if Enter has no result to open", async () => {
    const url = page.url();

    await page.getByRole("searchbox").press("Enter");
    await page.getByRole("searchbox").fill("xyzzy");
    await page.keyboard.press("Enter");
    await page.getByText("No results for “xyzzy”").waitFor();

    expect(page.url()).to.equal(url);
  });

  it("continues from an unknown address with the search", async () => {
    const response = await page.goto(`http://${node.httpAddress}/docs/no/such/page`);
    expect(response?.status()).to.equal(404);
    await page.getByRole("heading", { name: "Page not found" }).waitFor();

    await page.getByRole("searchbox").fill("how do I save snapshots?");
    await page.getByRole("link", { name: /Saving a snapshot/ }).click();

    await page.getByRole("heading", { name: "Saving a snapshot" }).waitFor();
  });

  for (const width of [1280, 360]) {
    it(`keeps the current page in view in the navigation, at ${width} pixels`, async () => {
      await using tab = await browser.newPage({ viewport: { width, height: 500 } });

      for (const name of ["getting_started.md", "monitoring.md", "reference.md", "api/index.md"]) {
        await tab.goto(`http://${node.httpAddress}/docs/${name}`);

        expect(await tab.locator("[aria-current]").evaluate(isInView), name).to.equal(true);
        expect(await tab.getByRole("searchbox").evaluate(isInView), name).to.equal(true);
      }
    });
  }

  it("can search again after a jump into the reference on a phone", async () => {
    await using tab = await browser.newPage({
      viewport: { width: 360, height: 640 },
      isMobile: true,
      hasTouch: true,
    });
    tab.setDefaultTimeout(DEADLINE_MS);
    // Tap by position, because a tap on a locator would first scroll to its element.
    const tap = async (element: Locator) => {
      expect(await element.evaluate(isInView), String(element)).to.equal(true);
      const { x = 0, y = 0 } = (await element.boundingBox()) ?? {};
      await tab.touchscreen.tap(x + 5, y + 10);
    };
    await tab.goto(`http://${node.httpAddress}/docs/reference.md#errors`);

    for (const heading of ["dnd status", "dnd.get()", "dnd.get()"]) {
      await tap(tab.getByRole("searchbox"));
      await tab.keyboard.press("ControlOrMeta+a");
      await tab.keyboard.type(heading);
      await tap(tab.getByRole("link", { name: `Reference: ${heading}`, exact: true }));

      const target = tab.locator(":target", { hasText: heading });
      await waitUntil("the heading is in view", () => target.evaluate(isInView));
    }
  });

  it("finds a section, and highlights its code in both themes", async () => {
    await page.getByRole("searchbox").fill("embedding");
    await page.locator("li.result").getByRole("link", { name: "Embedding", exact: true }).click();
    await page.waitForURL(/#embedding$/);

    const colors = new Set<string>();
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      for (const selector of ["pre code", ".hljs-keyword"]) {
        const element = page.locator(selector).first();
        colors.add(await element.evaluate((code) => getComputedStyle(code).color));
      }
    }
    expect(colors.size).to.equal(4);
  });
});
