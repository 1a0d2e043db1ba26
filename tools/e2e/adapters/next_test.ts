import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { createHash } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { createClient, DndError } from "@dnd/client";
import { type NextCache, type NextCacheEntry, nextCache } from "@dnd/client/next";
import { waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { useNode } from "./_test_utils.ts";

const KEY = "page";
const REVALIDATE_SECONDS = 30;
/** Long enough that a busy machine causes no misses. */
const TIMEOUT_MS = 30_000;

const now = () => performance.timeOrigin + performance.now();

describe("nextCache()", () => {
  const fixture = useNode();
  // Two handlers stand for two servers of the same application.
  let writer: NextCache;
  let reader: NextCache;

  const nativeFetch = globalThis.fetch;

  beforeEach(() => {
    writer = nextCache({ client: fixture.client, timeoutMs: TIMEOUT_MS });
    reader = nextCache({ client: fixture.client, timeoutMs: TIMEOUT_MS });
  });

  afterEach(() => {
    globalThis.fetch = nativeFetch;
  });

  /** Caches a page with the tag `news`. By default it predates any later revalidation. */
  function writePage(
    text: string,
    overrides: Partial<NextCacheEntry> = {},
    key = KEY,
  ): Promise<void> {
    const entry = {
      value: new Blob([text]).stream(),
      tags: ["news"],
      timestamp: now() - 1,
      stale: 1,
      expire: 60,
      revalidate: REVALIDATE_SECONDS,
      ...overrides,
    };
    return writer.set(key, Promise.resolve(entry));
  }

  async function readPage(softTags: string[] = []) {
    const entry = await reader.get(KEY, softTags);
    if (entry === undefined) {
      return undefined;
    }

    return { text: await new Response(entry.value).text(), revalidate: entry.revalidate };
  }

  it("misses for a key that was never cached", async () => {
    expect(await readPage()).to.equal(undefined);
  });

  it("shares an entry between servers", async () => {
    await writePage("one");

    expect(await readPage(["/"])).to.deep.equal({ text: "one", revalidate: REVALIDATE_SECONDS });
  });

  it("serves an entry as stale after its tag is revalidated", async () => {
    await writePage("one");

    await writer.updateTags(["news"], { expire: 60 });

    expect(await readPage()).to.deep.equal({ text: "one", revalidate: -1 });
  });

  it("serves an entry as fresh if it was created after the revalidation", async () => {
    await writePage("one");
    await writer.updateTags(["news"], { expire: 0.001 });

    await writePage("two", { timestamp: now() });

    expect(await readPage()).to.deep.equal({ text: "two", revalidate: REVALIDATE_SECONDS });
  });

  it("misses after a soft tag has expired", async () => {
    await writePage("one");

    await writer.updateTags(["/"]);

    expect(await readPage(["/"])).to.equal(undefined);
  });

  it("misses after Next.js 15 has expired a tag", async () => {
    await writePage("one");

    await writer.expireTags("sports", "news");

    expect(await readPage()).to.equal(undefined);
  });

  it("does not bring back an expired entry when its tag is marked as stale", async () => {
    await writePage("one");

    await writer.updateTags(["news"], { expire: 0 });
    await writer.updateTags(["news"], { expire: Infinity });

    expect(await readPage()).to.equal(undefined);
  });

  it("checks every tag of an entry that has more of them than fit in a batch", async () => {
    const tags = Array.from({ length: 1_001 }, (_, index) => `product/${index}`);
    await writePage("one", { tags });
    expect(await readPage()).to.deep.equal({ text: "one", revalidate: REVALIDATE_SECONDS });

    await writer.updateTags(tags.slice(0, 1), { expire: 600 });
    expect(await readPage()).to.deep.equal({ text: "one", revalidate: -1 });

    await writer.updateTags(tags.slice(-1));
    expect(await readPage()).to.equal(undefined);
  });

  it("revalidates more tags than fit in a batch", async () => {
    const tags = Array.from({ length: 1_000 }, (_, index) => `product/${index}`);
    await writePage("one");

    await writer.updateTags([...tags, "news"]);

    expect(await readPage()).to.equal(undefined);
  });

  // A route handler responds without waiting for its revalidation, and only logs a failure.
  describe("with a revalidation that the cluster has not stored", () => {
    /** Fails the writes of tags, as an outage does, until the result is disposed. */
    function failRevalidations(): Disposable {
      const { client } = fixture;
      const put = client.put.bind(client);
      client.put = (key, ...rest) =>
        key.startsWith("next/entry/")
          ? put(key, ...rest)
          : Promise.reject(new DndError("timeout", "No node has answered"));
      return { [Symbol.dispose]: () => void (client.put = put) };
    }

    it("already misses on the server that has made it", async () => {
      reader = writer;
      await writePage("one");
      using _outage = failRevalidations();

      await assert.rejects(writer.updateTags(["news"]), { code: "timeout" });

      expect(await readPage()).to.equal(undefined);
    });

    it("stores it after the outage, with all of its tags", async () => {
      const tags = Array.from({ length: 100 }, (_, index) => `product/${index}`);
      await writePage("one");
      {
        using _outage = failRevalidations();
        await assert.rejects(writer.expireTags(...tags, "news"), { code: "timeout" });
      }

      await waitUntil("another server misses", async () => (await readPage()) === undefined);
    });

    it("does not undo another server's later revalidation when it is stored", async () => {
      const tagKey = `next/expired/#${createHash("sha256").update("news", "utf16le").digest("hex")}`;
      const put = fixture.client.put.bind(fixture.client);
      let later;
      {
        using _outage = failRevalidations();
        await assert.rejects(writer.updateTags(["news"]), { code: "timeout" });
        await writePage("one", { timestamp: now() });
        later = await put(tagKey, { revalidatedAt: now(), expiresAt: now() });
      }

      const isStored = async () => (await fixture.client.entry(tagKey))?.version !== later.version;
      await waitUntil("the revalidation is stored", isStored);

      expect(await readPage()).to.equal(undefined);
    });
  });

  it("drops an entry whose successor is too large to store", async () => {
    const errors: unknown[] = [];
    const onError = (error: unknown) => errors.push(error);
    writer = nextCache({ client: fixture.client, timeoutMs: TIMEOUT_MS, onError });
    await writePage("one");

    await writePage("x".repeat(2 ** 20 + 1));

    expect(await readPage()).to.equal(undefined);
    expect(errors).to.have.lengthOf(1);
  });

  for (const malformed of [null, { tags: 7 }, { tags: [], encoding: "base64", value: "%" }]) {
    it(`keeps serving other entries after it has read ${JSON.stringify(malformed)}`, async () => {
      const errors: unknown[] = [];
      const onError = (error: unknown) => errors.push(error);
      reader = nextCache({ client: fixture.client, timeoutMs: TIMEOUT_MS, onError });
      await writePage("one", {}, "malformed");
      for await (const { key } of fixture.client.entries({ prefix: "next/" })) {
        await fixture.client.put(key, malformed);
      }
      await writePage("two");

      expect(await reader.get("malformed", [])).to.equal(undefined);

      expect(await readPage()).to.include({ text: "two" });
      expect(errors).to.have.lengthOf(1);
    });
  }

  it("stores an entry that never expires", async () => {
    await writePage("one", { revalidate: Infinity, expire: Infinity });

    expect(await readPage()).to.include({ text: "one" });
  });

  it("stores nothing if the render fails", async () => {
    await writer.set(KEY, Promise.reject(new Error("The render failed")));

    expect(await readPage()).to.equal(undefined);
  });

  it("lets a read wait for a pending write", async () => {
    reader = writer;

    const [, page] = await Promise.all([writePage("one"), readPage()]);

    expect(page).to.include({ text: "one" });
  });

  it("refuses a timeout that would make every read a miss", () => {
    expect(() => nextCache({ client: fixture.client, timeoutMs: 0 })).to.throw("positive");
  });

  it("bypasses the fetch that Next.js has patched", async () => {
    const patchedFetch = () => Promise.reject(new Error("The prerender is complete"));
    globalThis.fetch = Object.assign(patchedFetch, { _nextOriginalFetch: nativeFetch });
    writer = nextCache({
      client: createClient({ urls: [fixture.url] }),
      timeoutMs: TIMEOUT_MS,
    });

    await writePage("one");

    expect(await readPage()).to.include({ text: "one" });
  });

  it("sends its requests outside the async context of the render", async () => {
    const render = new AsyncLocalStorage<string>();
    const contexts: unknown[] = [];
    const fetch: typeof nativeFetch = (url, init) => {
      contexts.push(render.getStore());
      return nativeFetch(url, init);
    };
    writer = nextCache({
      client: createClient({ urls: [fixture.url], fetch }),
      timeoutMs: TIMEOUT_MS,
    });

    await render.run("prerender", () => writePage("one"));

    // The first request asks for the cluster's time.
    expect(contexts).to.deep.equal([undefined, undefined]);
  });

  it("waits for a hung node only once, and hits again after it has recovered", async () => {
    await writePage("one");
    const errors: unknown[] = [];
    reader = nextCache({
      client: fixture.client,
      timeoutMs: 200,
      onError: (error) => errors.push(error),
    });
    writer = reader;
    fixture.interceptor = () => undefined;

    expect(await readPage()).to.equal(undefined);
    const requestCount = fixture.requests.length;
    expect(await readPage()).to.equal(undefined);
    expect(fixture.requests).to.have.lengthOf(requestCount);
    await writePage("two");
    expect(errors).to.have.lengthOf(1);

    fixture.interceptor = undefined;
    while ((await readPage()) === undefined) {
      await setTimeout(20);
    }
  });
});
