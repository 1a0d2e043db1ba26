import { rejects } from "node:assert/strict";
import assert from "node:assert/strict";
import { gunzipSync, gzipSync } from "node:zlib";
import type { DndError } from "@dnd/client";
import KeyvDnd from "@dnd/client/keyv";
import { expect } from "chai";
import Keyv6 from "keyv";
import Keyv5, { type KeyvOptions } from "keyv-5";
import { useNode } from "./_test_utils.ts";

const COMMON_OPTIONS: Record<string, KeyvOptions> = {
  "the default options": {},
  "a default TTL": { ttl: 60_000.5 },
  "a TTL beyond dnd's limit": { ttl: Number.MAX_SAFE_INTEGER },
};

const KEYV_5_OPTIONS: Record<string, KeyvOptions> = {
  ...COMMON_OPTIONS,
  "useKeyPrefix: false": { useKeyPrefix: false },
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

describe("KeyvDnd with Keyv 5", () => {
  testKeyv({
    Keyv: Keyv5,
    separator: ":",
    emptyKeys: [""],
    deletedOneOfTwo: false,
    variants: KEYV_5_OPTIONS,
  });
});

describe("KeyvDnd that several instances of Keyv 5 share", () => {
  const fixture = useNode();

  it("refuses a second namespace, whose keys the first instance would clear", async () => {
    const store = new KeyvDnd(fixture.client).on("error", () => {});
    const pages = new Keyv5({ store, namespace: "drafts" });
    pages.namespace = "pages";
    await pages.set("a", "A");

    expect(await new Keyv5({ store, namespace: "pages" }).get("a")).to.equal("A");
    expect(() => new Keyv5({ store, namespace: "users" })).to.throw("its own KeyvDnd");
    expect(() => new Keyv5({ store })).to.throw("its own KeyvDnd");

    expect(await pages.get("a")).to.equal("A");
  });
});

describe("KeyvDnd that several instances of Keyv 6 share", () => {
  const fixture = useNode();

  it("refuses a second namespace, whose keys would be mixed with the first one's", async () => {
    const store = new KeyvDnd(fixture.client);
    const pages = new Keyv6({ store, namespace: "drafts" });
    pages.namespace = "pages";
    await pages.set("a", "A");

    expect(() => new Keyv6({ store, namespace: "users" })).to.throw("its own KeyvDnd");

    expect(await new Keyv6({ store, namespace: "pages" }).get("a")).to.equal("A");
  });

  it("refuses calls once an instance without a namespace has adopted that of another", async () => {
    const store = new KeyvDnd(fixture.client);
    await new Keyv6({ store, namespace: "pages" }).set("a", "A");

    await assert.rejects(new Keyv6({ store }).set("a", "B"), /its own KeyvDnd/);
  });

  it("refuses a namespace after an instance without one, which would lose its keys", async () => {
    const store = new KeyvDnd(fixture.client);
    const plain = new Keyv6({ store });
    await plain.set("a", "A");

    expect(() => new Keyv6({ store, namespace: "users" })).to.throw("its own KeyvDnd");

    expect(await plain.get("a")).to.equal("A");
  });
});

describe("KeyvDnd with a bulk call of Keyv 6 that fails in part", () => {
  const fixture = useNode();
  const entries = [
    { key: "small", value: "x" },
    { key: "large", value: "x".repeat(2_000_000) },
  ];

  it("reports which values it has stored, and why not the others", async () => {
    const keyv = new Keyv6({ store: new KeyvDnd(fixture.client) });
    const codes: unknown[] = [];
    keyv.on("error", (error: DndError) => codes.push(error.code));

    expect(await keyv.setMany(entries)).to.deep.equal([true, false]);

    expect(codes).to.deep.equal(["value-too-large"]);
    expect(await keyv.getMany(["small", "large"])).to.deep.equal(["x", undefined]);
  });

  it("rejects if nothing listens for errors", async () => {
    const keyv = new Keyv6({ store: new KeyvDnd(fixture.client) });

    await rejects(keyv.setMany(entries), { code: "value-too-large" });
  });
});

describe("KeyvDnd without a namespace", () => {
  const fixture = useNode();
  const keys = ["a", "user:1", "user::1", "k".repeat(3000)];

  it("iterates over its own keys, and clears only those", async () => {
    const store = () => new KeyvDnd(fixture.client);
    const plain = new Keyv6({ store: store() });
    const others = [
      new Keyv6({ store: store(), namespace: "pages" }),
      new Keyv5({ store: store() }),
    ];
    for (const keyv of [plain, ...others]) {
      await Promise.all(keys.map((key) => keyv.set(key, "A")));
    }
    await fixture.client.put("keyv/unmarked:1", '{"value":"A"}');
    await fixture.client.put("keyv/pages::unmarked", '{"value":"A"}');

    const names = await Array.fromAsync(plain.iterator(), ([name]) => name);
    await plain.clear();

    expect(names).to.have.members([...keys, "unmarked:1"]);
    expect(await plain.hasMany([...keys, "unmarked:1"])).not.to.include(true);
    for (const keyv of others) {
      expect(await keyv.hasMany(keys)).not.to.include(false);
    }
    expect(await others[0]?.hasMany(["unmarked"])).to.deep.equal([true]);
  });

  it("refuses to clear if it has no prefix either", async () => {
    await fixture.client.put("unrelated", 1);

    await rejects(new KeyvDnd(fixture.client, { prefix: "" }).clear(), {
      code: "invalid-argument",
    });

    expect(await fixture.client.get("unrelated")).to.equal(1);
  });
});

describe("KeyvDnd as the cache of an application", () => {
  const fixture = useNode();

  it("works in the function of transact()", async () => {
    const keyv = new Keyv6({ store: new KeyvDnd(fixture.client) });

    const cached = await fixture.client.transact(async () => {
      await keyv.set("a", "A");
      return keyv.get<string>("a");
    });

    expect(cached).to.equal("A");
  });

  it("returns a large number as what it was", async () => {
    const keyv = new Keyv6({ store: new KeyvDnd(fixture.client), serialization: false });
    const value = { nanoseconds: 1.7e18, id: JSON.rawJSON("1234567890123456789") };

    await keyv.set("a", value);

    const cached = await keyv.get<typeof value>("a");
    expect([cached?.nanoseconds, cached?.id.rawJSON]).to.deep.equal([1.7e18, value.id.rawJSON]);
  });
});

describe("KeyvDnd with Keyv 6", () => {
  testKeyv({
    // The shared tests use only what both versions have.
    Keyv: Keyv6 as unknown as typeof Keyv5,
    separator: "::",
    emptyKeys: [],
    deletedOneOfTwo: [true, false],
    variants: { ...COMMON_OPTIONS, "no serializer": { serialization: false } as KeyvOptions },
  });
});

interface KeyvVersion {
  Keyv: typeof Keyv5;
  /** What Keyv puts between the namespace and the key. */
  separator: string;
  /** The empty key, if Keyv allows it. */
  emptyKeys: string[];
  /** The result of `deleteMany` for a present and an absent key. */
  deletedOneOfTwo: boolean | boolean[];
  variants: Record<string, KeyvOptions>;
}

function testKeyv(version: KeyvVersion): void {
  const { Keyv, separator, emptyKeys, deletedOneOfTwo, variants } = version;
  const fixture = useNode();
  let pages: Keyv5;
  let users: Keyv5;

  function createKeyv(namespace: string, options: KeyvOptions = {}): Keyv5 {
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

    const entry = await fixture.client.entry(`keyv/pages${separator}a`);
    // A TTL counts from the client's estimate of the cluster's time, which can be slightly off.
    expect(entry?.expiresAt).to.be.within(startedAt + ttlMs - 1_000, Date.now() + ttlMs + 1_000);
  });

  it("reports whether a deleted key existed", async () => {
    await pages.set("a", "A");

    expect(await pages.delete("a")).to.equal(true);
    expect(await pages.delete("a")).to.equal(false);
  });

  it("finds entries in their stored format", async () => {
    await fixture.client.put(`keyv/pages${separator}old`, '{"value":"A"}');

    expect(await pages.getMany(["old", "absent"])).to.deep.equal(["A", undefined]);
    expect(await pages.deleteMany(["old", "absent"])).to.deep.equal(deletedOneOfTwo);
  });

  it("works on all keys of a bulk call at once", async () => {
    const keys = Array.from({ length: 200 }, (_, index) => `key${index}`);
    const store = new KeyvDnd(fixture.client);
    const keyv = new Keyv({ store, namespace: "bulk", throwOnErrors: true });
    const peaks = { set: 0, get: 0, delete: 0 };
    for (const name of ["set", "get", "delete"] as const) {
      const original = store[name].bind(store) as (...args: unknown[]) => Promise<unknown>;
      let running = 0;
      const counted = (...args: unknown[]) => {
        peaks[name] = Math.max(peaks[name], ++running);
        return original(...args).finally(() => running--);
      };
      Object.assign(store, { [name]: counted });
    }

    await keyv.setMany(keys.map((key) => ({ key, value: key, ttl: 60_000 })));
    expect(await fixture.client.entry(`keyv/bulk${separator}key0`)).to.have.property("expiresAt");
    expect(await keyv.getMany(keys)).to.deep.equal(keys);
    await keyv.deleteMany(keys);

    expect(peaks).to.deep.equal({ set: 200, get: 200, delete: 200 });
  });

  it("clears a namespace with one request, which needs a majority", async () => {
    await pages.setMany(["a", "b", "c"].map((key) => ({ key, value: key })));
    fixture.requests = [];

    await pages.clear();

    expect(fixture.requests).to.have.lengthOf(1);
    expect(fixture.requests[0]).to.match(/^DELETE \/kv\?prefix=keyv.*pages.*&w=quorum/);
    expect((await fixture.client.list()).items).to.deep.equal([]);
  });

  it("reports a failed read as an error event", async () => {
    const keyv = createKeyv("pages", { throwOnErrors: false });
    const codes: unknown[] = [];
    keyv.on("error", (error: DndError) => codes.push(error.code));
    await fixture.client.close();

    expect(await keyv.get("a")).to.equal(undefined);
    expect(await keyv.getMany(["a"])).to.deep.equal([undefined]);

    expect(codes).to.deep.equal(["closed", "closed"]);
  });

  it("accepts a negative TTL", async () => {
    expect(await pages.set("a", "A", -1)).to.equal(true);

    expect(await pages.get("a")).to.equal(undefined);
  });

  for (const [name, options] of Object.entries(variants)) {
    describe(`with ${name}`, () => {
      const keys = [
        "a",
        ...emptyKeys,
        "a:b/../c",
        "k".repeat(3000),
        "\ud800",
        `#${"0".repeat(64)}`,
      ];
      const values = keys.map((_, index) => `value ${index}`);

      beforeEach(async () => {
        pages = createKeyv("pages", options);
        users = createKeyv("users", options);
        await pages.setMany(keys.map((key, index) => ({ key, value: values[index] })));
        await users.set("a", "Jack");
      });

      it("reads and deletes any string key", async () => {
        expect(await pages.getMany(keys)).to.deep.equal(values);
        // Keyv 5 returns one result for all keys, and Keyv 6 one for each.
        expect([await pages.deleteMany(keys)].flat()).not.to.include(false);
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
}
