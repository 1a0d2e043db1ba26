import { setTimeout } from "node:timers/promises";
import type { DndError } from "@dnd/api";
import { type Client, createClient } from "@dnd/client";
import { expect } from "chai";
import { TestLink } from "../_test_link.ts";
import { useNode } from "./_test_utils.ts";

const TIMEOUT_MS = 1_000;
const BYTES_PER_SECOND = 300_000;

/** Enough for the large value to cross the link a few times. */
const LONG = { timeoutMs: 20_000 };

/** Takes longer than the timeout to cross the link. */
const LARGE = "x".repeat(1.5 * BYTES_PER_SECOND);

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => "ok",
    (error: DndError) => (error.name === "DndError" ? error.code : error.name),
  );

for (const [name, options] of Object.entries({ "node:http": {}, fetch: { fetch } })) {
  describe(`a client with ${name} on a bad link @slow`, () => {
    const api = useNode();
    let link: TestLink;
    let client: Client;

    beforeEach(async () => {
      await api.node.put("large", LARGE);
      await api.node.put("small", 1);
      link = await TestLink.start(api.address);
      link.bytesPerSecond = BYTES_PER_SECOND;
      client = createClient({
        urls: [`http://${link.address}`],
        timeoutMs: TIMEOUT_MS,
        ...options,
      });
    });

    afterEach(async () => {
      await client.close();
      link.close();
    });

    it("ends a slow upload, download or page at the timeout", async () => {
      const calls = [
        client.put("a", LARGE),
        client.batch([{ op: "put", key: "b", value: LARGE }]),
        client.get("large"),
        client.list({ prefix: "large", values: true }),
      ];
      expect(await Promise.all(calls.map(codeOf))).to.deep.equal(calls.map(() => "timeout"));
    });

    it("updates a large value with a longer timeout", async () => {
      await client.update<string>("large", (value) => `${value}y`, LONG);
      expect(await api.node.get("large")).to.have.length(LARGE.length + 1);
    });

    it("exports and imports for longer than the timeout", async () => {
      const lines = client.export({ prefix: "large", timeoutMs: TIMEOUT_MS });
      expect(await client.import(lines)).to.include({ imported: 1 });
    });

    it("ends a transfer at the caller's signal", async () => {
      const signal = AbortSignal.timeout(200);
      expect(await codeOf(client.get("large", { signal }))).to.equal("TimeoutError");
    });

    it("lets a small write pass large ones that fill their window", async () => {
      const large = Array.from({ length: 25 }, (_, index) =>
        codeOf(client.put(`k${index}`, LARGE, LONG)),
      );
      const small = client.put("small", 2, LONG).then(() => "small");
      expect(await Promise.race([...large, small])).to.equal("small");
    });

    it("lets a small read pass a large one of the same turn", async () => {
      const large = client.get("large", LONG);
      expect(
        await Promise.race([large.then(() => "large"), client.get("small", LONG).then(String)]),
      ).to.equal("1");
      expect(await large).to.have.length(LARGE.length);
    });

    // `fetch` does not reveal its connections.
    if (name === "node:http") {
      it("repeats a write on a new connection when its idle connections have died", async () => {
        await Promise.all(Array.from({ length: 6 }, () => client.list({ prefix: "small" })));
        await setTimeout(50);
        link.dropConnections();
        const put = () => codeOf(client.put("small", 2));
        expect([await put(), await put(), await put()]).to.deep.equal(["ok", "ok", "ok"]);
      });
    }
  });
}
