import { decode } from "@dnd/protocol";
import { expect } from "chai";
import { LiveCluster, type LiveNode } from "./_test_utils.ts";
import { ClientRequest } from "./gate/client_request.ts";

describe("RequestCoordinator", () => {
  it("tells the peers that a list or a scan is paced", async () => {
    await using cluster = new LiveCluster();
    await cluster.addBalanced(3);
    const { coordinator } = (cluster.nodes[0] as LiveNode).replicator;
    const priorities = new Set<string>();
    cluster.network.intercept = ({ name, body }) => {
      if (name === "List" || name === "Scan") {
        priorities.add(`${name} ${decode(`${name}Request`, body).priority}`);
      }
    };

    const request = new ClientRequest({ priority: "paced" });
    const query = { prefix: "", after: "", limit: 10, includeValues: false, r: "quorum" } as const;
    await coordinator.list(query, request);
    await coordinator.scan({ prefix: "", position: 0, count: 10 }, { r: "quorum", request });

    expect([...priorities]).to.deep.equal(["List paced", "Scan paced"]);
  });
});
