import { json } from "node:stream/consumers";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import { runDnd, runInProcess, startStubServer } from "../_test_utils.ts";

const MEMBERS = [
  { id: "aa1", name: "db1", state: "alive" },
  { id: "ab2", name: "db2", state: "alive" },
  { id: "ac3", name: "db2", state: "dead" },
  { id: "ad4", name: "web", state: "alive" },
  { id: "ae5", name: "web", state: "alive" },
  { id: "0123456789ab", name: "db40", state: "stopped" },
  { id: "ag7", name: "ah8", state: "alive" },
  { id: "ah8", name: "db5", state: "dead" },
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
    await using node = await createNode({
      ephemeral: true,
      name: "db1",
      group: "blue",
      serverPort: 0,
    });

    const { stdout } = await runDnd("members", `--url=${node.httpAddress}`);

    expect(stdout).to.match(/STATE +GROUP .*\ndb1 .* alive +blue /);
  });
});

describe("dnd forget", () => {
  it("finds a member by name", async () => {
    expect(await forget("db1")).to.deep.include({ exitCode: 0, forgottenIds: ["aa1"] });
  });

  it("finds a member by its id, in full or as `dnd members` prints it", async () => {
    for (const id of ["0123456789ab", "01234567"]) {
      expect(await forget(id)).to.deep.include({ exitCode: 0, forgottenIds: ["0123456789ab"] });
    }
  });

  it("refuses the name of one member that is the id of another", async () => {
    expect(await forget("ah8")).to.deep.include({ exitCode: 1, forgottenIds: [] });
  });

  it("finds a replaced member by name or id", async () => {
    expect(await forget("db3")).to.deep.include({ exitCode: 0, forgottenIds: ["af6"] });
    expect(await forget("af6")).to.deep.include({ exitCode: 0, forgottenIds: ["af6"] });
  });

  it("prefers the dead one of two members with the same name", async () => {
    expect(await forget("db2")).to.deep.include({ exitCode: 0, forgottenIds: ["ac3"] });
  });

  for (const query of ["x", "", "db4", "DB40", "0", "012345678"]) {
    it(`exits with 1 and lists the members, given "${query}"`, async () => {
      const result = await forget(query);

      expect(result).to.deep.include({ exitCode: 1, forgottenIds: [] });
      expect(result.stderr).to.include(`"${query}"`).and.include("db1 (aa1)").and.include("db40");
    });
  }

  it("exits with 1 and lists the candidates if a name is ambiguous", async () => {
    const result = await forget("web");

    expect(result).to.deep.include({ exitCode: 1, forgottenIds: [] });
    expect(result.stderr).to.include("web (ad4), web (ae5)");
  });
});

describe("A destructive command with a slip", () => {
  // Two spaces in a row are an empty argument, as from an unset variable.
  const slips = [
    "leave db2 --url URL",
    "leave  --url URL",
    "leave --url=",
    "leave --url URL,",
    "forget db1 db2 --url URL",
    "ring set --replicas= --url URL",
    "del  --url URL",
    "del  --prefix --url URL",
    "del k other --prefix --url URL",
    "del k --if-match= --url URL",
    "del k --url=",
    "del k",
  ];

  for (const slip of slips) {
    it(`is refused: dnd ${slip}`, async () => {
      await using node = await createNode({ ephemeral: true, serverPort: 0 });
      await node.put("k", 1);

      const commandLine = slip.replace("URL", String(node.httpAddress));
      const { exitCode, stderr } = await runInProcess(commandLine, { env: { DND_URL: "" } });

      expect(exitCode).not.to.equal(0);
      expect(stderr).to.match(/invalid|too many arguments|non-empty/i);
      expect(await node.get("k")).to.equal(1);
    });
  }
});
