// Every button of every question, pressed twice in every way, acts once.
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import type { Locator } from "playwright-core";
import { useTab } from "./_test_tab.ts";

/** Long enough for the page to change between the two presses. */
const GAP_MS = 80;
const DRAFT = "draft\n".repeat(30);

describe("A repeated press in the dashboard's editor", function () {
  const tab = useTab(this);
  const { button, text, valueField } = tab;
  const key = "k";
  let node: DndNode;

  before(async () => {
    node = await createNode({ ephemeral: true, http: { webPort: 0 } });
  });

  after(() => node?.close());

  async function clickTwice(target: Locator, clickCount: number): Promise<void> {
    const { mouse } = tab.page;
    await target.click();
    await tab.page.waitForTimeout(GAP_MS);
    await mouse.down({ clickCount });
    await mouse.up({ clickCount });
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
    "a double click": (target) => clickTwice(target, 2),
    "two taps": (target) => clickTwice(target, 1),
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
