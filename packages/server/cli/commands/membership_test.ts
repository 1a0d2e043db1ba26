import { json } from "node:stream/consumers";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import { runDnd, runInProcess, startStubServer } from "../_test_utils.ts";

const MEMBERS = [
  { id: "aa1", name: "db1", state: "alive" },
  { id: "ab2", name: "db2", state: "alive" },
  { id: "ac3", name: "db2", state: "dead" },
  { id: "ad4", name: "web1", state: "alive" },
  { id: "ae5", name: "web2", state: "alive" },
];

/** The replacement of db2 is still under way, so it is in both lists. */
const REPLACED = [
  { id: "af6", name: "db3" },
  { id: "ac3", name: "db2" },
];

/** Runs `dnd forget` against a stub node, and records the ids that the node is told to remove. */
async function forget(query: string) {
  const forgottenIds: string[] = [];
  await using server = await startStubServer((request, response) => {
    if (request.url !== "/cluster/forget") {
      response.end(JSON.stringify({ members: MEMBERS, replacedMembers: REPLACED }));
      return;
    }

    void json(request).then((body) => {
      forgottenIds.push((body as { node: string }).node);
      response.end('{"ok":true}');
    });
  });

  const result = await runInProcess(`forget ${query} --url ${server.address}`);
  return { ...result, forgottenIds };
}

describe("dnd members", () => {
  it("shows the group of each member", async () => {
    await using node = await createNode({ name: "db1", group: "blue", serverPort: 0 });

    const { stdout } = await runDnd("members", `--url=${node.httpAddress}`);

    expect(stdout).to.match(/STATE +GROUP .*\ndb1 .* alive +blue /);
  });
});

describe("dnd forget", () => {
  it("finds a member by name", async () => {
    expect(await forget("db1")).to.deep.include({ exitCode: 0, forgottenIds: ["aa1"] });
  });

  it("finds a member by a prefix of its id", async () => {
    expect(await forget("ab")).to.deep.include({ exitCode: 0, forgottenIds: ["ab2"] });
  });

  it("finds a replaced member by name or id", async () => {
    expect(await forget("db3")).to.deep.include({ exitCode: 0, forgottenIds: ["af6"] });
    expect(await forget("af6")).to.deep.include({ exitCode: 0, forgottenIds: ["af6"] });
  });

  it("prefers the dead one of two members with the same name", async () => {
    expect(await forget("db2")).to.deep.include({ exitCode: 0, forgottenIds: ["ac3"] });
  });

  it("exits with 1 if no member matches", async () => {
    const result = await forget("x");

    expect(result).to.deep.include({ exitCode: 1, forgottenIds: [] });
    expect(result.stderr).to.include('"x"');
  });

  it("exits with 1 and lists the candidates if a prefix is ambiguous", async () => {
    const result = await forget("web");

    expect(result).to.deep.include({ exitCode: 1, forgottenIds: [] });
    expect(result.stderr).to.include("web1 (ad4), web2 (ae5)");
  });
});
