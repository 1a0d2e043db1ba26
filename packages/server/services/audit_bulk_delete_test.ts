import assert from "node:assert/strict";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { generateKeys, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { type RedisFixture, useRedisNodes } from "../redis/_test_utils.ts";

const PREFIX = "redis/0/sess:Secret";

describe("The record of a bulk delete", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const startNode = useRedisNodes();
  let fixture: RedisFixture;
  let url: string;
  let lines: string[];

  beforeEach(async () => {
    lines = [];
    const log = (fields: object, message?: string) =>
      void lines.push(`${message} ${JSON.stringify(fields)}`);
    const ignore = () => undefined;
    const logger = { trace: ignore, debug: ignore, info: log, warn: log, error: log };
    fixture = await startNode({ http: {}, logger });
    url = `http://${fixture.node.httpAddress}`;
    await fixture.node.put(PREFIX, 1);
    await fixture.node.put(`${PREFIX}2`, 2);
  });

  async function expectRecord(pattern: RegExp): Promise<void> {
    const { events } = await fixture.node.history();
    for (const messages of [lines, events.map(({ message }) => message)]) {
      expect(messages.join("\n")).to.match(pattern).and.not.include("Secret");
    }
  }

  const cases: [string, () => Promise<unknown>, RegExp][] = [
    [
      "FLUSHALL",
      () => fixture.connect().call("FLUSHALL"),
      /FLUSHALL of <redis\/0\/> and 15 more from 127\.0\.0\.1:\d+ deleted 2 keys/,
    ],
    [
      "FLUSHDB",
      () => fixture.connect().call("FLUSHDB"),
      /FLUSHDB of <redis\/0\/> from 127\.0\.0\.1:\d+ deleted 2 keys/,
    ],
    [
      "a transaction that names one of the keys",
      () => {
        const client = fixture.connect();
        client.socket.write("MULTI\r\nGET sess:Secret\r\nFLUSHDB\r\nEXEC\r\nQUIT\r\n");
        return client.readAll();
      },
      /FLUSHDB .* deleted 2 keys/,
    ],
    [
      "SCRIPT FLUSH",
      async () => {
        await fixture.connect().call("SCRIPT", "LOAD", "return 1");
        await fixture.connect().call("SCRIPT", "FLUSH");
      },
      /SCRIPT FLUSH from 127\.0\.0\.1:\d+ deleted 1 key\b/,
    ],
    [
      "DELETE /kv",
      () => fetch(`${url}/kv?prefix=${PREFIX}`, { method: "DELETE" }),
      /prefix delete of <redis\/0\/sess:#\w+> from 127\.0\.0\.1:\d+ deleted 2 keys/,
    ],
    [
      "the client library",
      async () => {
        const client = createClient({ urls: [url] });
        await client.deletePrefix(PREFIX).finally(() => client.close());
      },
      /A prefix delete of <redis\/0\/sess:#\w+> from 127\.0\.0\.1:\d+ deleted 2 keys/,
    ],
    [
      "an embedded node",
      () => fixture.node.deletePrefix("redis/"),
      /prefix delete of <redis\/> from this process deleted 2 keys/,
    ],
  ];
  for (const [name, run, pattern] of cases) {
    it(`has the caller and the count for ${name}`, async () => {
      await run();
      await expectRecord(pattern);
    });
  }

  it("counts the keys that were deleted before a failure", async () => {
    const { node } = fixture;
    await node.import(generateKeys(1100).map((key) => `{"key":"a/${key}","value":"1"}`));
    const controller = new AbortController();
    const options = { signal: controller.signal, onProgress: () => controller.abort() };

    await assert.rejects(node.deletePrefix("a/", options));

    const { items } = await node.list({ prefix: "a/", limit: 1000 });
    await expectRecord(new RegExp(`failed after deleting at least ${1100 - items.length} keys`));
  });

  it("is not displaced from the events by frequent deletes of another kind", async () => {
    await fixture.connect().call("FLUSHALL");
    for (let count = 0; count < 100; count++) {
      await fixture.node.deletePrefix("cache/");
    }
    await expectRecord(/FLUSHALL .* deleted 2 keys/);
  });
});
