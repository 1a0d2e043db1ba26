import { setTimeout } from "node:timers/promises";
import type { DndError } from "@dnd/api";
import { type Client, createClient } from "@dnd/client";
import { expect } from "chai";
import { TestLink } from "../_test_link.ts";
import { useNode } from "./_test_utils.ts";

const TIMEOUT_MS = 1_000;
const BYTES_PER_SECOND = 300_000;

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

    it("uploads a large value, and then runs the calls that have waited for it", async () => {
      const [, value] = await Promise.all([
        client.put("a", LARGE),
        client.get("a"),
        client.put("a", 2),
      ]);
      expect(value).to.have.length(LARGE.length);
      expect(await api.node.get("a")).to.equal(2);
    });

    it("updates a large value", async () => {
      await client.update<string>("large", (value) => `${value}y`);
      expect(await api.node.get("large")).to.have.length(LARGE.length + 1);
    });

    it("sends and receives automatic batches", async () => {
      const keys = Array.from({ length: 45 }, (_, index) => `batched/${index}`);
      await Promise.all(keys.map((key) => client.put(key, LARGE.slice(0, 10_000))));
      const values = await Promise.all(keys.map((key) => client.get<string>(key)));
      expect(values.join("")).to.have.length(LARGE.length);
    });

    it("sends many large values over few connections, while the rest wait", async () => {
      const value = LARGE.slice(0, 100_000);
      await Promise.all(Array.from({ length: 12 }, (_, index) => client.put(`k${index}`, value)));
      expect(link.connectionCount).to.be.below(9);
    });

    it("lists, exports and imports", async () => {
      const limits = { prefix: "large", timeoutMs: TIMEOUT_MS };
      expect((await client.list({ ...limits, values: true })).items).to.have.length(1);
      expect(await client.import(client.export(limits), limits)).to.include({ imported: 1 });
    });

    it("ends a transfer at the caller's signal", async () => {
      const signal = AbortSignal.timeout(200);
      expect(await codeOf(client.get("large", { signal }))).to.equal("TimeoutError");
    });

    it("times out when a download stops", async () => {
      const read = codeOf(client.get("large"));
      await setTimeout(500);
      link.dropConnections();
      expect(await read).to.equal("timeout");
    });

    it("lets a small write pass large ones that fill their window", async () => {
      const large = Array.from({ length: 25 }, (_, index) =>
        codeOf(client.put(`k${index}`, LARGE)),
      );
      const small = client.put("small", 2, { timeoutMs: 10_000 }).then(() => "small");
      expect(await Promise.race([...large, small])).to.equal("small");
    });

    it("lets a small read pass a large one of the same turn", async () => {
      const large = client.get("large");
      expect(
        await Promise.race([large.then(() => "large"), client.get("small").then(String)]),
      ).to.equal("1");
      expect(await large).to.have.length(LARGE.length);
    });

    // `fetch` reveals neither the progress of an upload nor its connections.
    if (name === "node:http") {
      it("times out when an upload stops", async () => {
        const write = codeOf(client.put("a", LARGE, { signal: AbortSignal.timeout(10_000) }));
        await setTimeout(500);
        link.dropConnections();
        expect(await write).to.equal("timeout");
      });

      it("times out once when its idle connections have died", async () => {
        await Promise.all(Array.from({ length: 6 }, () => client.list({ prefix: "small" })));
        await setTimeout(50);
        link.dropConnections();
        const put = () => codeOf(client.put("small", 2));
        expect([await put(), await put(), await put()]).to.deep.equal(["timeout", "ok", "ok"]);
      });
    }
  });
}
