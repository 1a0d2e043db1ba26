import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import type { History } from "@dnd/api";
import { expect } from "chai";
import { RawClient } from "../../../redis/_test_utils.ts";
import { openSocket, useNode } from "../../_test_utils.ts";

describe("/cluster", () => {
  const api = useNode();

  it("rejects a seed that is not host:port", async () => {
    const response = await api.request("POST /cluster/join", { body: '{"peers":["nonsense"]}' });

    expect(response).to.include({ status: 400, code: "invalid-argument" });
  });

  it("rejects an invalid number of expected nodes, as the embedded node does", async () => {
    for (const count of [0, -1, 1.5, NaN]) {
      const response = await api.request(`POST /cluster/init?expect=${count}`);

      expect(response).to.include({ status: 400, code: "invalid-argument" });
      await assert.rejects(api.node.init({ expect: count }), { code: "invalid-argument" });
    }
  });

  it("does not ignore a number of expected nodes in the body", async () => {
    const response = await api.request("POST /cluster/init", { body: '{"expect":3}' });

    expect(response).to.include({ status: 400, code: "invalid-argument" });
  });

  it("cannot forget an unknown member", async () => {
    const response = await api.request("POST /cluster/forget", { body: '{"node":"unknown"}' });

    expect(response).to.include({ status: 404, code: "not-found" });
  });

  it("does not decommission itself when the request names another node", async () => {
    const response = await api.request("POST /cluster/leave", { body: '{"node":"other"}' });

    expect(response).to.include({ status: 400, code: "invalid-argument" });
  });
});

describe("/cluster/history", () => {
  // A node that has not reached its seed cannot serve a quorum.
  const api = useNode({ redisPort: 0, seeds: ["127.0.0.1:1"] });
  const standalone = useNode();

  async function totalsUntilNow(target = api): Promise<{ requests: number; errors: number }> {
    const now = Date.now();
    while (true) {
      const { traffic } = JSON.parse(
        (await target.request("GET /cluster/history")).body,
      ) as History;
      if (traffic.some(({ time }) => Date.parse(time) > now)) {
        return {
          requests: traffic.reduce((sum, { requests }) => sum + requests, 0),
          errors: traffic.reduce((sum, { errors }) => sum + errors, 0),
        };
      }
      await setTimeout(100);
    }
  }

  it("counts requests of both protocols, and only the node's failures as errors @slow", async () => {
    const redis = new RawClient(openSocket(api.node.redisAddress ?? ""));
    const body = JSON.stringify({ ops: ["a", "b"].map((key) => ({ op: "get", key })) });

    await Promise.all([
      api.request("GET /kv/a?r=quorum"),
      api.request("POST /batch?r=quorum", { body }),
      api.request("POST /batch?r=quorum", { body }),
      redis.call("GET", "a"),
    ]);
    await api.request("GET /kv/a?r=nonsense");
    await redis.call("GET");
    redis.socket.destroy();

    expect(await totalsUntilNow()).to.deep.equal({ requests: 8, errors: 6 });
  });

  it("counts each entry of an import @slow", async () => {
    const lines = Array.from({ length: 300 }, (_, index) => `{"key":"k${index}","value":"1"}`);

    await standalone.request("POST /import", { body: lines.join("\n") });

    expect(await totalsUntilNow(standalone)).to.deep.equal({ requests: 300, errors: 0 });
  });
});
