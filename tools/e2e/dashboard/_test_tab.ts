import { DEADLINE_MS, eventually, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import type { Browser, Locator, Page } from "playwright-core";
import { launchBrowser } from "../support/browser.ts";

/** Longer than the time within which the editor takes two nearby clicks for a double click. */
const READING_MS = 600;

/** The browser tab of the running test. */
export interface Tab {
  readonly page: Page;
  heading: (name: string | RegExp) => Locator;
  button: (name: string) => Locator;
  /** Clicks a button after a pause, because it may have appeared where the last click was. */
  readAndClick: (name: string) => Promise<void>;
  link: (name: string) => Locator;
  text: (text: string | RegExp) => Locator;
  valueField: () => Locator;
  /** Waits until the editor's text area has a content. */
  showsValue: (text: string) => Promise<void>;
  /** Waits until all of an element is in view and uncovered, without scrolling to it. */
  showsOnScreen: (element: Locator) => Promise<void>;
}

/** Gives each test of a suite a new tab in Chromium, and fails it if a script has failed. */
export function useTab(suite: Mocha.Suite): Tab {
  let browser: Browser;
  let page: Page;
  let problems: string[];

  suite.timeout(TEST_TIMEOUT_MS);
  suite.beforeAll(async function () {
    browser = await launchBrowser(this);
  });
  suite.afterAll(() => browser?.close());
  suite.beforeEach(async () => {
    // The test certificate is signed by an authority that Chromium does not know.
    page = await browser.newPage({ ignoreHTTPSErrors: true });
    page.setDefaultTimeout(DEADLINE_MS);
    problems = recordProblems(page);
  });
  suite.afterEach(async () => {
    await page.unrouteAll({ behavior: "ignoreErrors" });
    await page.close();
    expect(problems).to.deep.equal([]);
  });

  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const valueField = () => page.getByRole("textbox", { name: "Value" });
  return {
    get page() {
      return page;
    },
    heading: (name) => page.getByRole("heading", { name, exact: true }),
    button,
    readAndClick: async (name) => {
      await page.waitForTimeout(READING_MS);
      await button(name).click();
    },
    link: (name) => page.getByRole("link", { name, exact: true }),
    text: (text) => page.getByText(text).first(),
    valueField,
    showsValue: (text) =>
      eventually(async () => void expect(await valueField().inputValue()).to.equal(text)),
    showsOnScreen: (element) =>
      eventually(async () => {
        expect(await element.evaluate(isOnScreen), String(element)).to.equal(true);
      }),
  };
}

function isOnScreen(element: Element): boolean {
  const { left, width, top, bottom } = element.getBoundingClientRect();
  return [top + 2, bottom - 2].every((y) =>
    element.contains(document.elementFromPoint(left + width / 2, y)),
  );
}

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
