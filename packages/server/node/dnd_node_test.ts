// An embedded node and an HTTP client must be interchangeable, so both run the same test suite.
import { keyValueContract } from "@dnd/api/contract";
import { createClient } from "@dnd/client";
import { createNode } from "./create_node.ts";
import type { DndNode } from "./dnd_node.ts";

describe("DndNode", () => {
  const httpNodes: DndNode[] = [];
  after(() => Promise.all(httpNodes.map((node) => node.close())));

  keyValueContract("an embedded node", () => createNode());

  keyValueContract("a client over HTTP", async () => {
    const node = await createNode({ http: {} });
    httpNodes.push(node);
    return createClient({ urls: [`http://${node.httpAddress}`] });
  });
});
