// What the editor says is on the screen, and is what it stores.
import { eventually, waitUntil } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import { useTab } from "./_test_tab.ts";

const LONG_TEXT = Array.from({ length: 30 }, (_, index) => `line ${index}`).join("\n");
const SCREENS = [
  { width: 1280, height: 800 },
  { width: 1024, height: 500 },
  { width: 360, height: 640 },
  { width: 640, height: 320 },
];

describe("The feedback of the dashboard's editor", function () {
  const tab = useTab(this);
  const { button, link, text, valueField, showsValue, showsOnScreen } = tab;
  const key = "user/jack";
  let node: DndNode;

  before(async () => {
    node = await createNode({ ephemeral: true, http: { webPort: 0 } });
    await node.batch(
      Array.from({ length: 50 }, (_, index) => ({ op: "put", key: `user/${index}`, value: 1 })),
    );
  });

  after(() => node?.close());

  async function openKey(value: unknown): Promise<void> {
    await node.put(key, value);
    await tab.page.goto(`http://${node.webAddress}/#keys?prefix=user/&key=${key}`);
    await valueField().waitFor();
  }

  async function openForm(newKey: string): Promise<void> {
    await tab.page.goto(`http://${node.webAddress}/#keys?prefix=user/&key=`);
    await tab.page.getByRole("textbox", { name: "Key", exact: true }).fill(newKey);
  }

  for (const screen of SCREENS) {
    it(`is in view below a long value at ${screen.width} × ${screen.height}`, async () => {
      await tab.page.setViewportSize(screen);
      await openKey(LONG_TEXT);
      await valueField().fill(`${LONG_TEXT}!`);
      await node.put(key, `${LONG_TEXT}?`);
      await button("Save").click();
      await showsOnScreen(button("Overwrite"));
      await tab.readAndClick("Overwrite");
      await showsOnScreen(text("Saved."));

      await openForm(key);
      await valueField().fill(`[${LONG_TEXT}`);
      await showsOnScreen(text("Invalid JSON"));
      await valueField().fill(LONG_TEXT);
      await tab.readAndClick("Save");
      await showsOnScreen(text("already exists"));

      await link(key).click();
      await button("Delete").click();
      await showsOnScreen(button("Delete key"));
      await tab.readAndClick("Delete key");
      await showsOnScreen(text("Deleted."));
    });
  }

  it("names a write that fails after the user has gone to another page", async () => {
    await openKey("old");
    let hasLeft = false;
    await tab.page.route(/\/kv\//, async (route) => {
      await waitUntil("the test has left the editor", () => hasLeft);
      await route.fulfill({ status: 403, json: { code: "forbidden", detail: "Refused" } });
    });
    await button("Delete").click();
    await tab.readAndClick("Delete key");

    await link("Cluster").click();
    await text("No changes since").waitFor();
    const refusal = tab.page.waitForResponse(/\/kv\//);
    hasLeft = true;
    await refusal;
    await tab.page.waitForResponse(/\/ring/);

    await tab.page.locator(".drafts").getByRole("link", { name: key }).click();
    await text("Not deleted.").waitFor();
  });

  it("overwrites with the value and the type on the screen", async () => {
    await openKey("old");
    await valueField().fill("mine");
    await tab.page.getByLabel("TTL").fill("1h");
    await node.put(key, { theirs: true });
    await text("Another client has modified this key").waitFor();

    await button("Save").click();
    expect(await tab.page.getByLabel("Type").inputValue()).to.match(/^text\/plain/);
    await text("with a TTL of 1 hour.").waitFor();
    await text("The stored value: application/json").waitFor();
    await tab.readAndClick("Overwrite");

    await text("Saved.").waitFor();
    await showsValue("mine");
    expect(await node.entry(key))
      .to.include({ value: "mine" })
      .and.to.have.property("expiresAt");
  });

  it("says whether an overwritten value will expire", async () => {
    await openKey("old");
    await valueField().fill("mine");
    await node.touch(key, { ttlMs: 60_000 });

    await button("Save").click();
    await text(/Overwriting .* expires at .*\d\d:\d\d/).waitFor();
    await node.touch(key);
    await text(/Overwriting .* no TTL/).waitFor();
    await tab.readAndClick("Overwrite");
    await button("Overwrite any version").waitFor();

    // The editor does not learn of this TTL, so its question cannot name it.
    const held = Promise.withResolvers<unknown>();
    await tab.page.route(/explain/, held.resolve);
    await held.promise;
    await node.touch(key, { ttlMs: 60_000 });
    await tab.readAndClick("Overwrite any version");

    await text("Saved.").waitFor();
    expect((await node.entry(key))?.expiresAt).to.equal(undefined);
  });

  it("changes only the TTL of a busy counter, and loses no increment", async () => {
    await openKey(0);
    let count = 0;
    const counting = waitUntil("the counter has a TTL", async () => {
      await node.increment(key);
      count++;
      return (await node.entry(key))?.expiresAt !== undefined;
    });

    await tab.page.getByLabel("TTL").fill("1h");
    await button("Save").click();
    await counting;
    await node.increment(key);

    await showsValue(String(count + 1));
    await text("Saved.").waitFor();
    expect(await node.get(key)).to.equal(count + 1);
  });

  it("shows the other client's value after an undo", async () => {
    await openKey("old");
    await valueField().press("x");
    await node.put(key, "theirs");
    await text("Another client has modified this key").waitFor();

    await valueField().press("Control+z");

    await showsValue("theirs");
  });

  it("stores JSON with a typo as text only if that type is entered", async () => {
    await openForm("user/typo");
    await valueField().fill('{"a": 1,}');
    await text(/Invalid JSON.*enter the type text\/plain/).waitFor();
    expect(await button("Save").isDisabled()).to.equal(true);

    await tab.page.getByLabel("Type").fill("text/plain");
    await button("Save").click();

    await eventually(async () => expect(await node.get("user/typo")).to.equal('{"a": 1,}'));
  });

  for (const type of ["application/yaml", "application/xml", "application/octet-stream"]) {
    it(`can edit the text that it has stored as ${type}`, async () => {
      await openForm(`user/${type}`);
      await valueField().fill("a: 1");
      await tab.page.getByLabel("Type").fill(type);
      await button("Save").click();
      await text("Saved.").waitFor();

      await valueField().fill("a: 2");
      await tab.readAndClick("Save");

      await text("Saved.").waitFor();
      const item = await node.entry(`user/${type}`, { raw: true });
      expect(item?.contentType).to.equal(type);
      expect(Buffer.from(item?.value as Uint8Array).toString()).to.equal("a: 2");
    });
  }

  it("says how to turn a stored number into text", async () => {
    await openKey(12345);
    await valueField().fill("12345-A");
    await text(/Invalid JSON.*enter the type text\/plain/).waitFor();

    await tab.page.getByLabel("Type").fill("text/plain");
    await button("Save").click();

    await eventually(async () => expect(await node.get(key)).to.equal("12345-A"));
  });

  it("says that a delete discards the draft", async () => {
    await openKey("old");
    await valueField().fill("mine");

    await button("Delete").click();

    expect(await text("Permanently delete").textContent()).to.include("unsaved changes");
  });

  it("names the exact TTL with which it creates a key again", async () => {
    await openKey("old");
    await tab.page.getByLabel("TTL").fill("90m");
    await node.delete(key);

    await button("Save").click();

    await text("with a TTL of 1 hour 30 minutes?").waitFor();
  });
});
