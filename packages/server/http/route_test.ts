import { expect } from "chai";
import { useNode } from "./_test_utils.ts";

describe("request validation", () => {
  const api = useNode();

  it("reads a query parameter that follows a thousand empty ones", async () => {
    const put = await api.request(`PUT /kv/a?${"&".repeat(1_000)}w=nonsense`, { body: "1" });

    expect(put).to.include({ status: 400, code: "invalid-argument" });
  });

  describe("keys in the path", () => {
    async function expectInvalidKey(encodedKey: string): Promise<void> {
      const put = await api.request(`PUT /kv/${encodedKey}`, { body: "1" });
      const get = await api.request(`GET /kv/${encodedKey}`);

      expect(put, encodedKey).to.include({ status: 400, code: "invalid-key" });
      expect(get, encodedKey).to.include({ status: 400, code: "invalid-key" });
    }

    it("percent-decodes a key exactly once, and changes nothing else", async () => {
      const cases: [encodedKey: string, key: string][] = [
        ["a/b//c/", "a/b//c/"],
        ["/", "/"],
        ["%2F", "/"],
        ["a%2fb", "a/b"],
        ["%2525", "%25"],
        ["%252e%252e", "%2e%2e"],
        ["a+b", "a+b"],
        ["%C3%A9", "é"],
        ["%00", "\0"],
        ["%EF%BB%BFa", "\ufeffa"],
        ["...", "..."],
        ["a\\b", "a\\b"],
        ['{"a"|^`<>}', '{"a"|^`<>}'],
        ["%F0%9F%94%91".repeat(256), "🔑".repeat(256)],
      ];

      for (const [encodedKey, key] of cases) {
        const put = await api.request(`PUT /kv/${encodedKey}`, { body: JSON.stringify(key) });
        const get = await api.request(`GET /kv/${encodedKey}`);

        expect(put.status, encodedKey).to.equal(200);
        expect(get.status, encodedKey).to.equal(200);
        expect(await api.node.get(key), encodedKey).to.equal(key);
      }
    });

    it("rejects an empty key", async () => {
      await expectInvalidKey("");
    });

    it("rejects dot segments, however they are encoded", async () => {
      for (const encodedKey of [".", "..", "a/..", "./a", "%2e%2E", "a%2f..%2fb", ".%2e/a"]) {
        await expectInvalidKey(encodedKey);
      }
    });

    it("rejects malformed percent-encoding", async () => {
      for (const encodedKey of ["%", "%2", "%zz"]) {
        await expectInvalidKey(encodedKey);
      }
    });

    it("rejects invalid UTF-8", async () => {
      for (const encodedKey of ["%ff", "%C0%AF", "%ED%A0%80", "%F4%90%80%80", "a%A9b"]) {
        await expectInvalidKey(encodedKey);
      }
    });

    it("rejects a key of more than 2,048 bytes", async () => {
      const put = await api.request(`PUT /kv/${"%C3%A9".repeat(1025)}`, { body: "1" });
      const get = await api.request(`GET /kv/${"x".repeat(2049)}`);

      expect(put).to.include({ status: 400, code: "key-too-large" });
      expect(get).to.include({ status: 400, code: "key-too-large" });
    });
  });

  describe("query strings", () => {
    it("rejects an unknown parameter", async () => {
      const response = await api.request("PUT /kv/a?tll=90", { body: "1" });

      expect(response).to.include({ status: 400, code: "invalid-argument" });
    });

    it("rejects a repeated parameter", async () => {
      const response = await api.request("PUT /kv/a?ttl=1&ttl=2", { body: "1" });

      expect(response).to.include({ status: 400, code: "invalid-argument" });
    });

    it("rejects invalid UTF-8", async () => {
      const response = await api.request("GET /kv?prefix=%ff");

      expect(response).to.include({ status: 400, code: "invalid-argument" });
    });
  });

  it("rejects a precondition that the route would otherwise ignore", async () => {
    await api.node.put("guarded", 1);

    const headers = { "If-Match": '"0000000000000000000"' };
    const response = await api.request("DELETE /kv?prefix=guarded", { headers });

    expect(response).to.include({ status: 400, code: "invalid-argument" });
    expect(await api.node.get("guarded")).to.equal(1);
  });
});
