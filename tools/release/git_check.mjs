// Checks that a project can depend on the git URL of the repository. It installs the latest commit
// into an empty project, and runs a node there, both embedded and through the command.
//
//     npm run git-check
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { ROOT } from "../workspace.mjs";
import { createProject, runPrograms } from "./examples.mjs";
import { report } from "./run.mjs";

const EMBEDDED_NODE = `
import assert from "node:assert/strict";
import { createClient } from "dnd/client";
import KeyvDnd from "dnd/client/keyv";
import { createNode } from "dnd/server";

const node = await createNode({ dataDir: "embedded", http: {} });
const client = createClient({ urls: ["http://" + node.httpAddress] });
await client.ready();
await new KeyvDnd(client).set("a", 1);
assert.equal(await node.get("keyv/a"), 1);
await client.close();
await node.close();
`;

const COMMAND = `
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";

const dnd = "node_modules/.bin/dnd";
const flags = ["--data-dir=command", "--port=0", "--server-port=0"];
const node = spawn(dnd, ["start", ...flags], { stdio: ["ignore", "pipe", "inherit"] });
try {
  const [readyLine] = await once(node.stdout, "data");
  const url = "http://" + /web=(\\S+)/.exec(String(readyLine))?.[1];
  execFileSync(dnd, ["put", "a", "1", "--url", url]);
  assert.equal(String(execFileSync(dnd, ["get", "a", "--url", url])), "1");
  for (const page of ["/", "/docs/guide.md"]) {
    assert.equal((await fetch(url + page)).status, 200);
  }
} finally {
  node.kill();
}
`;

const tempDir = mkdtempSync(join(tmpdir(), "dnd-git-"));
try {
  report("npm install <git URL>", () => {
    const projectDir = join(tempDir, "project");
    createProject(projectDir, [`git+${pathToFileURL(ROOT).href}`]);
    runPrograms([EMBEDDED_NODE, COMMAND], { projectDir });
  });
} finally {
  rmSync(tempDir, { recursive: true, force: true });
}
