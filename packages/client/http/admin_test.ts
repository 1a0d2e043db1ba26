import { expect } from "chai";
import { createClient } from "../create_client.ts";

describe("readiness", () => {
  it("reports a node that refuses every request as not ready", async () => {
    const problem = { status: 503, code: "not-ready", detail: "The node is still starting" };
    const fetch = () => Promise.resolve(Response.json(problem, { status: 503 }));
    const client = createClient({ urls: ["http://node"], fetch });

    expect(await client.readiness()).to.deep.equal({ ready: false });
  });
});
