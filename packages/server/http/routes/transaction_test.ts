import { idempotencyKeyInLane } from "@dnd/api";
import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

describe("POST /transaction", () => {
  const api = useNode({ slowThreshold: "1ms" });
  const newKey = (lane: string) => idempotencyKeyInLane(lane.padEnd(14, "0"), Date.now());

  async function post(ops: unknown[], headers?: Record<string, string>) {
    const body = JSON.stringify({ ops });
    const response = await api.request("POST /transaction", { body, headers });
    return { status: response.status, json: JSON.parse(response.body) as object };
  }

  it("applies a transaction once, however often its Idempotency-Key is sent", async () => {
    const ops = ["once/a", "once/b"].map((key) => ({ op: "increment", key }));
    const headers = { "Idempotency-Key": newKey("a") };

    const first = await post(ops, headers);
    const repeat = await post(ops, headers);

    expect(first.status).to.equal(200);
    expect(repeat).to.deep.equal(first);
    expect(await api.node.get("once/b")).to.equal(1);
  });

  it("names a malformed operation, and applies no other", async () => {
    const key = "malformed";
    for (const malformed of [
      null,
      { op: "rename", key },
      { op: "get" },
      { op: "get", key, ifMatch: "*" },
      { op: "put", key },
      { op: "put", key, value: "!", encoding: "base64" },
      { op: "put", key, value: 1, ttl: "soon" },
      { op: "put", key, value: 1, timestamp: Date.now() * 1000 },
      { op: "put", key, value: 1, idempotencyKey: newKey("b") },
      { op: "check", key, ifNoneMatch: '"quoted"' },
    ]) {
      const { json } = await post([{ op: "put", key, value: 1 }, malformed]);

      const expected = { status: 400, outcome: "not-applied", index: 1 };
      expect(json, JSON.stringify(malformed)).to.include(expected);
    }
    expect(await api.node.get(key)).to.equal(undefined);
  });

  it("refuses a precondition in a header, which would belong to no key", async () => {
    const { status } = await post([{ op: "delete", key: "a" }], { "If-Match": "*" });

    expect(status).to.equal(400);
  });

  it("counts each operation, and lists a slow transaction once", async () => {
    const operationCount = async () =>
      Number(/dnd_client_operations_total{api="http"} (\d+)/.exec(await api.node.metrics())?.[1]);
    const before = await operationCount();

    const keys = ["slow/a", "slow/b", ...new Array<string>(98).fill("slow/c")];
    await post(keys.map((key) => ({ op: "put", key, value: 10 })));

    expect(await operationCount()).to.equal(before + 100);
    const { slowOperations, writes } = await api.node.top();
    const listed = slowOperations.filter(({ key }) => key?.startsWith("slow/"));
    expect(listed).to.have.length(1);
    expect(listed[0]).to.include({ command: "transaction of 100", key: "slow/a", sizeBytes: 200 });
    expect(writes.map(({ key }) => key)).to.include("slow/c");
  });
});
