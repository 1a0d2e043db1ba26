import { expect } from "chai";
import { useScriptedNode } from "../_test_utils.ts";
import { nextCache } from "./next.ts";

describe("nextCache", () => {
  const fixture = useScriptedNode();

  it("reports a miss at its timeout, even while the read of the tags makes progress", async () => {
    const { node, client } = fixture;
    node.respond(({ method }, response) => {
      if (method === "GET") {
        const headers = { etag: '"1"', "last-modified": new Date().toUTCString() };
        response.writeHead(200, { ...headers, "content-type": "application/json" });
        response.end(JSON.stringify({ tags: ["a"], timestamp: 0, value: "" }));
      } else {
        const timer = setInterval(() => response.writeProcessing(), 20);
        response.on("close", () => clearInterval(timer));
      }
    });
    const errors: unknown[] = [];
    const cache = nextCache({ client, onError: (error) => errors.push(error) });

    expect(await cache.get("page", [])).to.equal(undefined);
    expect(errors[0]).to.include({ code: "timeout" });
  });
});
