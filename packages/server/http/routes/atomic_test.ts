import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

const MAX_VALUE_BYTES = 1024 * 1024;

describe("atomic update routes", () => {
  const api = useNode({ maxValueBytes: MAX_VALUE_BYTES });

  function send(method: string, path: string, body?: string, type = "application/json") {
    const headers = { "content-type": type };
    return fetch(`http://${api.address}${path}`, { method, headers, body });
  }

  it("answers an increment with the number, its version and its expiry", async () => {
    const response = await send("POST", "/increment/a/b?by=-9007199254740991&ttl=1m");

    expect(await response.text()).to.equal("-9007199254740991");
    expect([...response.headers.keys()]).to.include.members(["etag", "dnd-expires"]);
  });

  it("rejects bad input without creating the key", async () => {
    const responses = await Promise.all([
      ...["", "1.5", "1e3", "x", "9007199254740992"].map((by) =>
        send("POST", `/increment/bad?by=${by}`),
      ),
      send("POST", "/increment/bad", '{"by":5}'),
      send("PATCH", "/kv/bad", ""),
      send("PATCH", "/kv/bad", "{"),
      send("PATCH", "/kv/bad", "[".repeat(600) + "]".repeat(600)),
    ]);

    expect(new Set(responses.map(({ status }) => status))).to.deep.equal(new Set([400]));
    expect(await api.node.get("bad")).to.equal(undefined);
  });

  it("does not round a fraction to an integer", async () => {
    await send("PUT", "/kv/fraction", "1.00000000000000001");

    const response = await send("POST", "/increment/fraction");

    expect(await response.json()).to.include({ status: 409, code: "wrong-type" });
  });

  it("does not mistake a JSON Patch for a merge patch", async () => {
    const response = await send("PATCH", "/kv/doc", "[]", "application/json-patch+json");

    expect(response.status).to.equal(415);
  });

  it("refuses a patch whose result is too large", async () => {
    const half = "x".repeat(MAX_VALUE_BYTES / 2);
    await api.node.put("large", { a: half });

    const response = await send("PATCH", "/kv/large", JSON.stringify({ b: half }));

    expect(await response.json()).to.include({ status: 413, outcome: "not-applied" });
    expect(await api.node.get("large")).to.have.all.keys("a");
  });

  it("keeps the large numbers of a patch in a batch", async () => {
    const body = '{"ops":[{"op":"patch","key":"id","value":{"n":9007199254740993}}]}';
    await send("POST", "/batch", body);

    expect(await (await send("GET", "/kv/id")).text()).to.equal('{"n":9007199254740993}');
  });

  it("leaves documents out of a full batch response, but reports their patches", async () => {
    await api.node.put("wide", { text: "x".repeat(1_000_000) });

    const patches = Array.from({ length: 18 }, (_, n) => ({ key: "wide", value: { n } }));
    const results = await api.node.batch(patches.map((patch) => ({ op: "patch", ...patch })));

    expect(results.filter(({ status }) => status === 200)).to.have.length(18);
    expect(results.filter(({ value }) => value !== undefined)).to.have.length(16);
  });
});
