import { rejects } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const MAX_KEY_BYTES = 2048;
const MAX_VALUE_BYTES = 16 * 2 ** 20;

// A proposal wraps the key and the value, so it is larger than any entry that a client can write.
describe("Quorum updates with the longest key and the largest value", function () {
  const { define } = useNodeProcesses(this);
  const flags = [`--max-value-bytes=${MAX_VALUE_BYTES}`];
  const [a, b, c] = [define("a", { flags }), define("b", { flags }), define("c", { flags })];
  const w = "quorum";

  before(() => startCluster([a, b, c]));

  it("create, replace and delete the value under a precondition", async () => {
    const key = "é".repeat(MAX_KEY_BYTES / 2);
    const [first, second] = [randomBytes(MAX_VALUE_BYTES), randomBytes(MAX_VALUE_BYTES)];

    const created = await a.client.put(key, first, { w, ifNoneMatch: "*" });
    const replaced = await b.client.put(key, second, { w, ifMatch: created.version });
    await rejects(c.client.put(key, first, { w, ifMatch: created.version }), { status: 412 });

    const item = await c.client.entry<Uint8Array>(key, { r: "quorum" });
    expect(item?.version).to.equal(replaced.version);
    expect(second.equals(item?.value ?? new Uint8Array()), "the value is intact").to.equal(true);

    await c.client.delete(key, { w, ifMatch: replaced.version });
    expect(await a.client.entry(key, { r: "quorum" })).to.equal(undefined);
  });

  it("have one winner if they compete", async () => {
    const key = "k".repeat(MAX_KEY_BYTES);
    const value = randomBytes(MAX_VALUE_BYTES);
    const { version } = await a.client.put(key, value, { w });

    const statuses = [a, b, c].map(({ client }) =>
      client.put(key, value, { w, ifMatch: version }).then(
        () => 200,
        ({ status, message }: { status: number; message: string }) =>
          status === 412 ? status : message.replace(key, "<key>"),
      ),
    );

    expect(await Promise.all(statuses)).to.have.members([200, 412, 412]);
  });
});
