import { eventually, waitUntil } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import type { Route } from "playwright-core";
import { useTab } from "./_test_tab.ts";

const HOUR_MS = 3_600_000;

describe("The dashboard's key browser and editor", function () {
  const tab = useTab(this);
  const { heading, button, link, text, valueField, showsValue } = tab;
  const key = "user/jack";
  let node: DndNode;
  let url: string;

  before(async () => {
    node = await createNode({ ephemeral: true, http: { webPort: 0 } });
    url = `http://${node.webAddress}`;
  });

  after(() => node?.close());

  afterEach(() => node.deletePrefix("user/"));

  async function storedText(): Promise<string> {
    return Buffer.from((await node.get<Uint8Array>(key, { raw: true })) ?? []).toString();
  }

  async function openExistingKey(options: { ttlMs?: number } = {}): Promise<void> {
    await node.put(key, { id: 1 }, options);
    await tab.page.goto(`${url}/#keys?prefix=user/&key=${key}`);
    await showsValue('{\n  "id": 1\n}');
  }

  /** Passes the writes of the key to a handler, and returns their number so far. */
  async function interceptWrites(handle: (route: Route) => Promise<void>): Promise<() => number> {
    let count = 0;
    await tab.page.route(/\/(kv\/|batch)/, (route) => {
      const isWrite = !["GET", "HEAD"].includes(route.request().method());
      count += Number(isWrite);
      return isWrite ? handle(route) : route.continue();
    });
    return () => count;
  }

  async function nextPoll(): Promise<void> {
    await tab.page.waitForResponse(/explain/);
    await tab.page.waitForResponse(/explain/);
  }

  it("creates a key without rounding a large number", async () => {
    await tab.page.goto(`${url}/#keys`);
    await tab.page.getByRole("link", { name: "New key" }).click();
    await tab.page.getByRole("textbox", { name: "Key", exact: true }).fill(key);
    await valueField().fill('{"id": 12345678901234567890}');

    await button("Save").click();

    await heading("Key").waitFor();
    expect(await storedText()).to.equal('{"id":12345678901234567890}');
  });

  it("does not offer to save invalid JSON", async () => {
    await openExistingKey();

    await valueField().fill('{"id": 2');

    await tab.page.getByText("Invalid JSON").waitFor();
    expect(await button("Save").isDisabled()).to.equal(true);
  });

  it("asks before it overwrites a concurrent write, and stores the text on the screen", async () => {
    await openExistingKey();
    await valueField().fill('{"id": 2}');
    await node.put(key, { id: 3 });
    await tab.page.getByText("Another client has modified this key").waitFor();

    await button("Save").click();
    await valueField().fill('{"id": 4}');
    await tab.readAndClick("Overwrite");

    await text("Saved.").waitFor();
    expect(await storedText()).to.equal('{"id":4}');
  });

  it("overwrites a version that came after its question only if asked again", async () => {
    await openExistingKey();
    await valueField().fill("2");
    await node.put(key, 3);
    await button("Save").click();
    await button("Overwrite").waitFor();
    await node.put(key, 4);

    await tab.readAndClick("Overwrite");
    await text("modified this key again").waitFor();
    await button("Overwrite any version").dispatchEvent("click", { detail: 2 });
    await nextPoll();
    expect(await storedText()).to.equal("4");

    await node.put(key, 5);
    await tab.readAndClick("Overwrite any version");
    await text("Saved.").waitFor();
    expect(await storedText()).to.equal("2");
  });

  it("keeps the expiry time, even if the browser's clock is fast", async () => {
    await tab.page.clock.setFixedTime(Date.now() + 2 * HOUR_MS);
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
    await tab.page.getByText("Another client has modified this key").waitFor();

    await button("Save").click();
    await tab.readAndClick("Overwrite");

    await eventually(async () => expect(await storedText()).to.equal('{"id":2}'));
    expect((await node.entry(key))?.expiresAt).to.equal(renewed?.expiresAt);
  });

  describe("when the majority returns while it asks about a degraded write", () => {
    beforeEach(() => {
      const code = "quorum-unavailable";
      const json = { type: `urn:dnd:error:${code}`, code, detail: "No majority" };
      return tab.page.route(/r=quorum/, (route) => route.fulfill({ status: 503, json }));
    });

    /** Confirms the write, and has another client store 8 between the editor's read and write. */
    async function confirmDuringAnotherWrite(answer: string): Promise<void> {
      await text("without a majority").waitFor();
      await tab.page.unroute(/r=quorum/);
      let otherWrite: Promise<unknown> | undefined;
      await interceptWrites(async (route) => {
        await (otherWrite ??= node.put(key, 8));
        await route.continue();
      });

      await tab.readAndClick(answer);
      await text(/^(Saved|Deleted)\.|already exists|Another client has modified/).waitFor();
      expect(await node.get(key)).to.equal(8);
    }

    it("changes only the TTL", async () => {
      await openExistingKey();
      await tab.page.getByLabel("TTL").fill("1h");
      await button("Save").click();

      await confirmDuringAnotherWrite("Save anyway");
      expect(await node.entry(key)).to.have.property("expiresAt");
    });

    it("does not overwrite another write", async () => {
      await openExistingKey();
      await valueField().fill("2");
      await button("Save").click();

      await confirmDuringAnotherWrite("Save anyway");
    });

    it("does not create a key over another write", async () => {
      await tab.page.goto(`${url}/#keys?prefix=${key}&key=`);
      await valueField().fill("2");
      await button("Save").click();

      await confirmDuringAnotherWrite("Save anyway");
    });

    it("does not take a failed read for the lack of a majority", async () => {
      await tab.page.goto(`${url}/#keys?prefix=${key}&key=`);
      await valueField().fill("2");
      await button("Save").click();
      await text("without a majority").waitFor();
      await tab.page.route(/r=quorum/, (route) => route.abort());

      await tab.readAndClick("Save anyway");

      await text("Not saved.").waitFor();
      expect(await node.get(key)).to.equal(undefined);
    });

    it("does not delete another write", async () => {
      await openExistingKey();
      await button("Delete").click();
      await tab.readAndClick("Delete key");

      await confirmDuringAnotherWrite("Delete anyway");
    });
  });

  it("deletes a key after confirmation", async () => {
    await openExistingKey();

    await button("Delete").click();
    await tab.readAndClick("Delete key");

    await tab.page.getByText("No keys match").waitFor();
    expect(await node.get(key)).to.equal(undefined);
  });

  it("creates a key with a type and a TTL", async () => {
    await tab.page.goto(`${url}/#keys?key=`);
    await tab.page.getByRole("textbox", { name: "Key", exact: true }).fill(key);
    await valueField().fill("1, 2");
    await tab.page.getByLabel("Type").fill("text/csv");
    await tab.page.getByLabel("TTL").fill("90m");

    await button("Save").dblclick();

    await heading("Key").waitFor();
    await text("Saved.").waitFor();
    const item = await node.entry(key);
    expect(item).to.include({ value: "1, 2", contentType: "text/csv" });
    expect(item?.expiresAt).to.be.closeTo((item?.modifiedAt ?? 0) + 1.5 * HOUR_MS, 5000);
  });

  for (const [name, contentType, stored] of [
    ["text with CRLF", "text/plain", "é\r\nb\r\n"],
    ["text with control characters", "text/plain", "a\0\u2028\ufeff\u0085\u00a0"],
    ["indented JSON", "application/json", '{\n\t"a": [1,  2.50]\n}\n'],
  ] as const) {
    it(`changes no other byte of ${name}`, async () => {
      await node.put(key, stored, { contentType });
      await tab.page.goto(`${url}/#keys?key=${key}`);

      await valueField().press("Control+Home");
      await valueField().press("Space");
      await button("Save").click();

      await text("Saved.").waitFor();
      expect(await storedText()).to.equal(` ${stored}`);
    });
  }

  it("does not offer to edit Latin-1 text", async () => {
    await node.put(key, Buffer.from("café", "latin1"), { contentType: "text/plain" });
    await tab.page.goto(`${url}/#keys?key=${key}`);

    await text("read-only").waitFor();
    expect(await valueField().count()).to.equal(0);
  });

  it("writes neither an expiry nor a file before Save, and keeps the text meanwhile", async () => {
    await openExistingKey();
    const writeCount = await interceptWrites((route) => route.continue());
    await valueField().fill("2");
    const file = { name: "a.bin", mimeType: "application/zip", buffer: Buffer.from("file") };

    await tab.page.getByLabel("TTL").fill("5m");
    await tab.page.getByLabel("TTL").press("Enter");
    await tab.page.getByLabel("Replace with file").setInputFiles(file);
    await button("Remove file").click();
    await showsValue("2");
    await tab.page.getByLabel("Replace with file").setInputFiles(file);
    await nextPoll();
    expect(writeCount()).to.equal(0);

    await button("Save").click();
    await text("Saved.").waitFor();
    expect(await storedText()).to.equal("file");
    expect(await node.entry(key)).to.have.property("expiresAt");
  });

  it("keeps a draft through any navigation, and asks before a reload", async () => {
    await node.batch(
      Array.from({ length: 101 }, (_, index) => ({ op: "put", key: `user/${index}`, value: 1 })),
    );
    await openExistingKey();
    await valueField().fill("2");

    await link("Next page").click();
    await link("First page").click();
    await showsValue("2");
    await link("Cluster").click();
    await link("Keys").click();
    await link(key).click();
    await showsValue("2");

    const asked = tab.page.waitForEvent("dialog").then((dialog) => dialog.dismiss());
    await tab.page.evaluate(() => location.reload());
    await asked;
    await showsValue("2");
  });

  it("sends one write for a double click, and keeps what is typed during the save", async () => {
    await openExistingKey();
    // The client repeats a write that is held up, so count idempotency keys and not requests.
    const writes = new Set<string | undefined>();
    let hasTyped = false;
    await interceptWrites(async (route) => {
      writes.add(route.request().headers()["idempotency-key"]);
      await waitUntil("the test has typed", () => hasTyped);
      await route.continue();
    });
    await valueField().fill("2");

    await button("Save").click({ clickCount: 2 });
    await valueField().fill("3");
    hasTyped = true;

    await text("Saved.").waitFor();
    await showsValue("3");
    expect(writes).to.have.lengthOf(1).and.not.to.include(undefined);
    expect(await storedText()).to.equal("2");
  });

  it("says that a save's outcome is unknown, and later that it was stored", async () => {
    await openExistingKey();
    await valueField().fill("2");
    await tab.page.route(/explain/, (route) => route.abort());
    await interceptWrites(async (route) => {
      await route.fetch();
      await route.abort();
    });

    await button("Save").click();

    await text("outcome is unknown").waitFor();
    await showsValue("2");
    await tab.page.unroute(/explain/);
    await text("Saved.").waitFor();
    expect(await storedText()).to.equal("2");
  });

  it("says that nothing was written if the node was unreachable from the start", async () => {
    await openExistingKey();
    await tab.page.route(/./, (route) => route.abort());

    await button("Delete").click();
    await tab.readAndClick("Delete key");

    await text("Not deleted.").waitFor();
  });

  it("says that a save was refused, and keeps the draft", async () => {
    await openExistingKey();
    const tooLarge = `"${"x".repeat(1_100_000)}"`;
    await valueField().fill(tooLarge);

    await button("Save").click();

    await text("Not saved.").waitFor();
    expect(await valueField().inputValue()).to.have.length(tooLarge.length);
  });

  it("says that the open key is gone, and restores it with its TTL only if asked", async () => {
    await openExistingKey({ ttlMs: HOUR_MS });
    await valueField().fill("2");
    await node.delete(key);

    await button("Save").click();
    await text(/deleted\. Create it again, with a TTL of 1 hour/).waitFor();
    expect(await node.get(key)).to.equal(undefined);
    await tab.readAndClick("Create again");

    await text("Saved.").waitFor();
    expect((await node.entry(key))?.expiresAt).to.be.closeTo(Date.now() + HOUR_MS, 300_000);
  });

  it("keeps the draft of a deleted key when a new key takes its name", async () => {
    await openExistingKey();
    await valueField().fill("2");
    await node.delete(key);
    await link("New key").click();
    await tab.page.getByRole("textbox", { name: "Key", exact: true }).fill(key);
    await valueField().fill("3");

    await button("Save").click();

    await showsValue("2");
    expect(await storedText()).to.equal("3");
  });

  it("notices that the open key has expired", async () => {
    await openExistingKey();
    await node.touch(key, { ttlMs: 1500 });

    await text("This key does not exist.").waitFor();
  });

  it("keeps a question open while the key changes, and asks again before deleting that", async () => {
    await openExistingKey();
    await button("Delete").click();
    await node.put(key, 2);
    await nextPoll();

    await tab.readAndClick("Delete key");
    await text("Another client has modified this key").waitFor();
    await tab.readAndClick("Delete anyway");

    await text("Deleted.").waitFor();
    expect(await node.get(key)).to.equal(undefined);
  });

  it("lists the keys in reverse order, across pages and while they change", async () => {
    const keys = Array.from({ length: 102 }, (_, index) => `user/${1000 + index}`);
    await node.batch(keys.map((each) => ({ op: "put", key: each, value: 1 })));
    const shows = (expected: string[]) =>
      eventually(async () =>
        expect(await tab.page.locator("td.key").allTextContents()).to.deep.equal(expected),
      );
    await tab.page.goto(`${url}/#keys?prefix=user/`);

    await link("Reverse order").click();
    await shows(keys.slice(2).reverse());
    await link("Next page").click();
    await shows(["user/1001", "user/1000"]);
    await node.put("user/0", 1);
    await shows(["user/1001", "user/1000", "user/0"]);
  });

  it("lists all digits of a number, and the whole of a long key", async () => {
    const longKey = `user/${"x".repeat(300)}-end`;
    await node.put(longKey, '{"id":12345678901234567890}', { contentType: "application/json" });
    await tab.page.goto(`${url}/#keys?prefix=user/`);

    await text("12345678901234567890").waitFor();
    const isCutOff = (cell: Element) => cell.scrollWidth > cell.clientWidth;
    expect(await tab.page.getByRole("cell", { name: longKey }).evaluate(isCutOff)).to.equal(false);
  });
});
