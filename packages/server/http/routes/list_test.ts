import { expect } from "chai";
import { useNode } from "../_test_utils.ts";

describe("/kv", () => {
  const api = useNode();

  describe("GET", () => {
    it("accepts the default values when they are spelled out", async () => {
      const response = await api.request(
        "GET /kv?prefix=&limit=100&cursor=&values=false&delimiter=",
      );

      expect(response.status).to.equal(200);
    });

    it("embeds JSON with its numbers as they are stored", async () => {
      const contentType = "application/json";
      await api.node.put("json/a", '{\r\n\t"price": 1.10,\r\n\t"ratio": 2.0\r\n}', { contentType });
      await api.node.put("json/b", "1234e56", { contentType });
      await api.node.put("json/c", 1);

      const { body, headers } = await api.request("GET /kv?prefix=json/&values=true&limit=2");

      expect(body).to.include('"encoding":"json","value":{"price": 1.10,"ratio": 2.0}}');
      expect(body).to.include('"encoding":"json","value":1234e56}');
      expect(JSON.parse(body)).to.have.keys("items", "cursor");
      expect(headers["content-type"]).to.include(contentType);
    });

    for (const query of ["limit=1001", "limit="]) {
      it(`rejects ${query}`, async () => {
        const response = await api.request(`GET /kv?${query}`);

        expect(response).to.include({ status: 400, code: "invalid-argument" });
      });
    }
  });

  describe("DELETE", () => {
    it("deletes only the keys with the prefix", async () => {
      for (const key of ["cart/1", "cart/2", "user/1"]) {
        await api.node.put(key, 1);
      }

      const response = await api.request("DELETE /kv?prefix=cart/");

      expect(JSON.parse(response.body)).to.deep.equal({ deleted: 2 });
      expect(await api.node.get("user/1")).to.equal(1);
    });

    it("refuses to delete everything when the prefix is missing or empty", async () => {
      await api.node.put("kept", 1);

      for (const target of ["/kv", "/kv?prefix="]) {
        const response = await api.request(`DELETE ${target}`);
        expect(response, target).to.include({ status: 400, code: "invalid-argument" });
      }
      expect(await api.node.get("kept")).to.equal(1);
    });
  });
});
