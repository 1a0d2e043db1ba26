import { eventually } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import type { Locator } from "playwright-core";
import { useTab } from "./_test_tab.ts";

describe("The dashboard with a keyboard", function () {
  const tab = useTab(this);
  const { button, link, text, valueField, showsValue } = tab;
  const key = "user/jack";
  let node: DndNode;

  before(async () => {
    node = await createNode({ ephemeral: true, http: { webPort: 0 } });
    await node.batch(
      Array.from({ length: 150 }, (_, index) => ({ op: "put", key: `many/${index}`, value: 1 })),
    );
  });

  after(() => node?.close());

  beforeEach(async () => {
    await node.put(key, "old");
    await tab.page.goto(`http://${node.webAddress}/#keys?key=${key}`);
    await showsValue("old");
  });

  const press = (name: string) => tab.page.keyboard.press(name);
  const question = () => tab.page.locator(".confirmation");
  const actions = () => tab.page.locator(".feedback");
  const section = (name: string) => tab.page.locator(`section.${name}`);

  function hasFocus(element: Locator): Promise<void> {
    return eventually(async () => {
      const isFocused = await element.evaluate((each) => each === document.activeElement);
      expect(isFocused, String(element)).to.equal(true);
    });
  }

  const QUESTIONS = [
    { opener: "Delete", answer: "Delete key", interfere: async () => {} },
    { opener: "Save", answer: "Overwrite", interfere: () => node.put(key, "theirs") },
    { opener: "Save", answer: "Create again", interfere: () => node.delete(key) },
  ];

  for (const { opener, answer, interfere } of QUESTIONS) {
    it(`cancels "${answer}" on Escape, and returns to ${opener}`, async () => {
      await valueField().fill("mine");
      await interfere();
      const stored = await node.get(key);

      await button(opener).press("Enter");
      await button(answer).waitFor();
      await hasFocus(question());
      await press("Escape");

      await question().waitFor({ state: "detached" });
      await hasFocus(button(opener));
      await showsValue("mine");
      expect(await node.get(key)).to.equal(stored);
    });
  }

  it("stays at the editor's buttons after Cancel", async () => {
    await button("Delete").press("Enter");

    await button("Cancel").press("Enter");

    await hasFocus(actions());
    await press("Tab");
    await hasFocus(button("Delete"));
  });

  it("moves from one question to the next, and then to the result", async () => {
    await valueField().fill("mine");
    await node.put(key, "theirs");
    await button("Save").press("Enter");
    await hasFocus(question());
    await node.put(key, "theirs again");

    for (const answer of ["Overwrite", "Overwrite any version"]) {
      await button(answer).waitFor();
      await hasFocus(question());
      await press("Tab");
      await press("Enter");
    }

    await text("Saved.").waitFor();
    await hasFocus(actions());
    expect(await node.get(key)).to.equal("mine");
  });

  it("leaves the focus in a field if a question comes while the user is typing", async () => {
    const typing = Promise.withResolvers<void>();
    await tab.page.route(/explain/, () => undefined);
    await tab.page.route(/\/(kv\/|batch)/, (route) => typing.promise.then(() => route.continue()));
    await valueField().fill("mine");
    await node.put(key, "theirs");
    await button("Save").press("Enter");

    await valueField().focus();
    typing.resolve();
    await button("Overwrite").waitFor();
    await hasFocus(valueField());

    await press("Escape");
    await button("Overwrite").waitFor({ state: "detached" });
    await hasFocus(valueField());
  });

  for (const name of ["Save", "Discard changes"]) {
    it(`stays at the editor's buttons once ${name} has disabled itself`, async () => {
      await valueField().fill("mine");

      await button(name).press("Enter");

      await hasFocus(actions());
    });
  }

  it("stays in the editor once its key is deleted", async () => {
    await button("Delete").press("Enter");
    await button("Delete key").press("Enter");

    await text("Deleted.").waitFor();
    await hasFocus(section("editor"));
  });

  it("stays in the editor once its file is removed", async () => {
    const file = { name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("a") };
    await tab.page.getByLabel("Replace with file").setInputFiles(file);

    await button("Remove file").press("Enter");

    await hasFocus(section("editor"));
  });

  it("stays in the list when it opens a folder, or another page of keys", async () => {
    for (const name of ["many/", "Next page", "First page"]) {
      await link(name).press("Enter");

      await hasFocus(section("list"));
    }
  });
});
