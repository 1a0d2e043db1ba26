// Every button of every question, pressed repeatedly in every way, acts once.
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import type { Locator } from "playwright-core";
import { useTab } from "./_test_tab.ts";

/** Long enough for the page to change between the two presses. */
const GAP_MS = 80;
/** The third tap is too late to repeat the first, but not the second. */
const TAP_GAP_MS = 300;
const READING_MS = 2000;
const DRAFT = "draft\n".repeat(30);

type Repeat = { gapMs: number; clickCount: number; driftPx: number };

describe("A repeated press in the dashboard's editor", function () {
  const tab = useTab(this);
  const { button, text, valueField } = tab;
  const key = "k";
  let node: DndNode;
  let lastClickMs = 0;

  before(async () => {
    node = await createNode({ ephemeral: true, http: { webPort: 0 } });
  });

  beforeEach(() => void (lastClickMs = 0));
  after(() => node?.close());

  /** The events carry their own times, because a busy machine may send them late. */
  async function clickRepeatedly(target: Locator, repeats: Repeat[]): Promise<void> {
    const session = await tab.page.context().newCDPSession(tab.page);
    await target.click({ trial: true });
    const { x, y } = await target.evaluate((element) => {
      const { left, top, width, height } = element.getBoundingClientRect();
      return { x: left + width / 2, y: top + height / 2 };
    });

    async function click(atMs: number, place: { x: number; clickCount: number }): Promise<void> {
      for (const type of ["mousePressed", "mouseReleased"] as const) {
        const event = { type, button: "left", timestamp: atMs / 1000, y, ...place } as const;
        await session.send("Input.dispatchMouseEvent", event);
      }
    }

    // Each gesture starts well after the last, as it does for a user who reads the question.
    lastClickMs = Math.max(Date.now(), lastClickMs + READING_MS);
    await click(lastClickMs, { x, clickCount: 1 });
    for (const { gapMs, clickCount, driftPx } of repeats) {
      await tab.page.waitForTimeout(GAP_MS);
      lastClickMs += gapMs;
      await click(lastClickMs, { x: x + driftPx, clickCount });
    }
    expect(await tab.page.locator("button:focus:enabled").count()).to.equal(0);
  }

  async function pressTwice(target: Locator, name: string, isHeld = false): Promise<void> {
    const { keyboard } = tab.page;
    await target.focus();
    await (isHeld ? keyboard.down(name) : keyboard.press(name));
    await tab.page.waitForTimeout(GAP_MS);
    await keyboard.press(name);
  }

  const GESTURES: Record<string, (target: Locator) => Promise<void>> = {
    "a double click": (target) =>
      clickRepeatedly(target, [{ gapMs: GAP_MS, clickCount: 2, driftPx: 0 }]),
    "three taps": (target) =>
      clickRepeatedly(
        target,
        [5, -5].map((driftPx) => ({ gapMs: TAP_GAP_MS, clickCount: 1, driftPx })),
      ),
    "Enter twice": (target) => pressTwice(target, "Enter"),
    "Space twice": (target) => pressTwice(target, "Space"),
    "a held Enter": (target) => pressTwice(target, "Enter", true),
  };

  const modify = () => node.put(key, "theirs");
  const loseMajority = () =>
    tab.page.route(/r=quorum/, (route) =>
      route.fulfill({
        status: 503,
        json: {
          type: "urn:dnd:error:quorum-unavailable",
          code: "quorum-unavailable",
          detail: "No majority",
        },
      }),
    );

  /** The steps that raise a question, each a button or another client's act, and its answer. */
  const QUESTIONS: [steps: (string | (() => Promise<unknown>))[], answer: string][] = [
    [[modify, "Save"], "Overwrite"],
    [[modify, "Save", modify, "Overwrite"], "Overwrite any version"],
    [[() => node.delete(key), "Save"], "Create again"],
    [[loseMajority, "Save"], "Save anyway"],
    [["Delete"], "Delete key"],
    [["Delete", modify, "Delete key"], "Delete anyway"],
    [["Delete", modify, "Delete key", modify, "Delete anyway"], "Delete any version"],
  ];

  for (const [steps, answer] of QUESTIONS) {
    for (const [name, gesture] of Object.entries(GESTURES)) {
      it(`raises, cancels and confirms "${answer}" once for ${name}`, async () => {
        // The value fills the screen, so that the buttons move whenever a question comes or goes.
        await tab.page.setViewportSize({ width: 1280, height: 600 });
        await tab.page.goto(`http://${node.webAddress}/#keys?key=${key}`);

        async function raise(value: string): Promise<void> {
          await node.put(key, value);
          await tab.showsValue(value);
          await valueField().fill(DRAFT);

          for (const step of steps) {
            await (typeof step === "string" ? gesture(button(step)) : step());
            if (typeof step === "string") {
              await button("Cancel").waitFor();
            }
          }
          await button(answer).waitFor();
        }

        await raise("first");
        const stored = await node.get(key);
        await gesture(button("Cancel"));
        expect(await valueField().inputValue()).to.equal(DRAFT);
        expect(await button("Cancel").count()).to.equal(0);
        expect(await node.get(key)).to.equal(stored);

        await button("Discard changes").press("Enter");
        await raise("second");
        await gesture(button(answer));
        await text(/^(Saved|Deleted)\./).waitFor();
        expect(await button("Cancel").count()).to.equal(0);
        expect(await node.get(key)).to.equal(answer.startsWith("Delete") ? undefined : DRAFT);
      });
    }
  }
});
