import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { expect } from "chai";
import { TEST_TIMEOUT_MS, waitUntil } from "../_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { type DndProcess, spawnDnd, useTemporaryDirectory } from "./_test_utils.ts";

describe("dnd with a token that has a prefix @slow", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const directory = useTemporaryDirectory();
  let node: DndNode;

  before(async () => {
    const tokenFile = join(directory(), "tokens");
    await writeFile(tokenFile, "write app-token app/");
    node = await createNode({ ephemeral: true, http: {}, tokenFile });
    await Promise.all([node.put("app/a", 1), node.put("other/a", 2)]);
  });

  after(() => node.close());

  function dnd(command: string, ...args: string[]): DndProcess {
    return spawnDnd(
      command,
      "--url",
      `http://${node.httpAddress}`,
      "--token",
      "app-token",
      ...args,
    );
  }

  it("lists, exports and imports its keys", async () => {
    const file = join(directory(), "export");

    expect(await dnd("ls", "app/").result).to.include({ exitCode: 0, stdout: "app/a\n" });
    expect(await dnd("export", file, "--prefix", "app/").result).to.include({ exitCode: 0 });
    expect(await dnd("import", file).result).to.include({ exitCode: 0 });
  });

  it("refuses an entry outside the prefix, even if it has expired", async () => {
    const { child, result } = dnd("import", "--json");
    child.stdin.end('{"key":"other/b","value":"1","expires":"2020-01-01T00:00:00Z"}');

    expect((await result).stdout).to.include('"code":"forbidden"');
  });

  it("names the prefix when a command asks for more", async () => {
    const { exitCode, stderr } = await dnd("export").result;

    expect(exitCode).not.to.equal(0);
    expect(stderr).to.include("for all keys").and.to.include('start with "app/"');
  });

  it("holds only its own locks", async () => {
    const lock = (key: string) => dnd("lock", key, "--", process.execPath, "--version").result;

    expect(await lock("app/lock")).to.include({ exitCode: 0 });
    expect(await lock("other/lock")).to.include({ exitCode: 1, stdout: "" });
  });

  it("watches its keys", async () => {
    const { child, result } = dnd("watch", "app/");
    let hasOutput = false;
    child.stdout.on("data", () => (hasOutput = true));

    try {
      await waitUntil("a change is printed", () => node.put("app/a", 1).then(() => hasOutput));
    } finally {
      child.kill();
    }
    expect((await result).stdout).to.include("app/a");
  });
});
