import { gunzipSync, gzipSync } from "node:zlib";
import KeyvDnd from "@dnd/client/keyv";
import { expect } from "chai";
import Keyv, { type KeyvOptions } from "keyv";
import { useNode } from "./_test_utils.ts";

const OPTIONS: Record<string, KeyvOptions> = {
  "the default options": {},
  "useKeyPrefix: false": { useKeyPrefix: false },
  "a default TTL": { ttl: 60_000.5 },
  "a TTL beyond dnd's limit": { ttl: Number.MAX_SAFE_INTEGER },
  "no serializer": { serialize: undefined, deserialize: undefined },
  "a custom serializer": {
    serialize: (data) => btoa(JSON.stringify(data)),
    deserialize: (text) => JSON.parse(atob(text)) as never,
  },
  compression: {
    compression: {
      compress: async (value: string) => gzipSync(value),
      decompress: async (value: Buffer) => gunzipSync(value).toString(),
    },
  },
};

describe("KeyvDnd", () => {
  const fixture = useNode();
  let pages: Keyv;
  let users: Keyv;

  function createKeyv(namespace: string, options: KeyvOptions = {}): Keyv {
    const store = new KeyvDnd(fixture.client);
    return new Keyv({ store, namespace, throwOnErrors: true, ...options });
  }

  beforeEach(() => {
    pages = createKeyv("pages");
    users = createKeyv("users");
  });

  it("returns stored values, including buffers and falsy ones", async () => {
    const page = { title: "A", bytes: Buffer.from("a") };
    await pages.set("a", page);
    await pages.set("b", 0);

    expect(await pages.get(["a", "b", "absent"])).to.deep.equal([page, 0, undefined]);
  });

  it("stores Keyv's TTL with the key", async () => {
    const ttlMs = 60_000;
    const startedAt = Date.now();

    await pages.set("a", "A", ttlMs);

    const entry = await fixture.client.entry("keyv/pages:a");
    expect(entry?.expiresAt).to.be.within(startedAt + ttlMs, Date.now() + ttlMs);
  });

  it("reports whether a deleted key existed", async () => {
    await pages.set("a", "A");

    expect(await pages.delete("a")).to.equal(true);
    expect(await pages.delete("a")).to.equal(false);
  });

  it("treats a negative TTL as already expired", async () => {
    await pages.set("a", "A", -1);

    expect(await pages.get("a")).to.equal(undefined);
  });

  for (const [name, options] of Object.entries(OPTIONS)) {
    describe(`with ${name}`, () => {
      const keys = ["a", "", "a:b/../c", "k".repeat(3000), "\ud800", `#${"0".repeat(64)}`];
      const values = keys.map((_, index) => `value ${index}`);

      beforeEach(async () => {
        pages = createKeyv("pages", options);
        users = createKeyv("users", options);
        await pages.setMany(keys.map((key, index) => ({ key, value: values[index] })));
        await users.set("a", "Jack");
      });

      it("reads and deletes any string key", async () => {
        expect(await pages.getMany(keys)).to.deep.equal(values);
        expect(await pages.deleteMany(keys)).to.equal(true);
        expect(await pages.hasMany(keys)).not.to.include(true);
      });

      it("iterates over one namespace only", async () => {
        const entries: unknown[] = [];
        for await (const entry of pages.iterator?.("pages") ?? []) {
          entries.push(entry);
        }

        expect(entries).to.have.deep.members(keys.map((key, index) => [key, values[index]]));
      });

      it("clears one namespace only", async () => {
        await fixture.client.put("unrelated", 1);

        await pages.clear();

        expect(await pages.hasMany(keys)).not.to.include(true);
        expect(await users.get("a")).to.equal("Jack");
        expect(await fixture.client.get("unrelated")).to.equal(1);
      });
    });
  }
});
