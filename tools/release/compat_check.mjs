// Checks what the integrations page says about esbuild, Next.js, Deno and Bun, with the settings
// from that page. The latest version of each tool is installed into a temporary project.
//
//     npm run compat-check [-- esbuild next deno bun]
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { buildOrExit } from "./build.mjs";
import {
  compilePrograms,
  createProject,
  readReadmeExample,
  runScript,
  startNode,
} from "./examples.mjs";
import { readDocumentedBlock } from "./documented_block.mjs";
import { report, run } from "./run.mjs";
import { pack, publicPackages } from "./tarballs.mjs";

/** The packages that work inside a bundle. */
const BUNDLEABLE = new Set(["@dnd/api", "@dnd/async", "@dnd/client", "@dnd/protocol", "@dnd/resp"]);

/** Uses the native addons, the gossip worker, peer RPCs and the HTTP server. */
const CLUSTER_PROGRAM = `
import { createNode } from "@dnd/server";

const first = await createNode({ http: { port: 0 } });
const second = await createNode({ seeds: [first.gossipAddress] });
await second.ready();
await first.put("greeting", "hello", { w: "all" });
const greeting = await second.get("greeting", { r: "all" });
await second.close();
await first.close();
`;

const NEXT_ROUTE = `
import { createClient } from "@dnd/client";
import { partitionOf } from "@dnd/protocol";
${CLUSTER_PROGRAM}
export const dynamic = "force-dynamic";

export async function GET() {
  const client = createClient({ urls: [process.env.DND_URL] });
  await client.put("partition", partitionOf("user1"));
  return Response.json([greeting, await client.get("partition")]);
}
`;

/** Serves the built application, as `next start` does, and prints the route's response. */
const NEXT_REQUEST = `
import { once } from "node:events";
import { createServer } from "node:http";
import next from "next";

const app = next({ dev: false });
await app.prepare();
const server = createServer(app.getRequestHandler()).listen(0, "127.0.0.1");
await once(server, "listening");
console.log(await (await fetch("http://127.0.0.1:" + server.address().port)).text());
process.exit();
`;

function writeProjectFile({ projectDir }, name, contents) {
  const path = join(projectDir, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, contents);
  return path;
}

function checkEsbuild(project) {
  const buildScript = writeProjectFile(
    project,
    "build.mjs",
    readDocumentedBlock("integrations.md", '"esbuild"'),
  );

  for (const [name, source] of project.programs) {
    report(`${name} with esbuild`, () => {
      writeProjectFile(project, "app.ts", source);
      runScript(buildScript, project);

      // Outside the project, a bundle cannot fall back on node_modules.
      const bundle = join(project.projectDir, "dist/app.mjs");
      const script = BUNDLEABLE.has(name) ? join(project.projectDir, "../app.mjs") : bundle;
      renameSync(bundle, script);
      runScript(script, project);
    });
  }
}

function checkNext(project) {
  writeProjectFile(
    project,
    "next.config.mjs",
    readDocumentedBlock("integrations.md", "serverExternalPackages"),
  );
  writeProjectFile(project, "app/route.js", NEXT_ROUTE);
  const requestScript = writeProjectFile(project, "request.mjs", NEXT_REQUEST);
  rmSync(join(project.projectDir, "tsconfig.json"));

  for (const bundler of ["--turbopack", "--webpack"]) {
    report(`next build ${bundler}`, () => {
      const env = { NEXT_TELEMETRY_DISABLED: "1" };
      run("npx", ["next", "build", bundler], { cwd: project.projectDir, env });
      assert.match(runScript(requestScript, project), /\["hello",561\]/);
    });
  }
}

function checkRuntime(project, [name, ...args]) {
  const bin = join(project.projectDir, "node_modules/.bin");
  const runtime = [join(bin, name), ...args];

  for (const [title, script] of project.scripts) {
    report(`${title} on ${name}`, () => {
      runScript(script, { ...project, runtime });
    });
  }

  report(`refusal of a key on ${name}`, () => {
    const options = { cwd: project.projectDir, timeoutMs: 60_000 };
    const keyFile = writeProjectFile(project, "key", run(join(bin, "dnd"), ["keygen"], options));
    const start = ["node_modules/@dnd/server/bin/dnd.js", "start", "--key-file", keyFile];
    assert.throws(() => run(runtime[0], [...args, ...start], options), /TLS with pre-shared keys/);
  });
}

const TOOLS = {
  esbuild: { packages: ["esbuild"], check: checkEsbuild },
  next: { packages: ["next", "react", "react-dom"], check: checkNext },
  deno: { packages: ["deno"], check: (project) => checkRuntime(project, ["deno", "run", "-A"]) },
  bun: { packages: ["bun"], check: (project) => checkRuntime(project, ["bun"]) },
};

const toolNames = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(TOOLS);
const tools = toolNames.map((name) => TOOLS[name] ?? assert.fail(`Unknown tool "${name}"`));

buildOrExit([...publicPackages.keys()]);

const node = await startNode();
const tempDir = mkdtempSync(join(tmpdir(), "dnd-compat-"));
try {
  const tarballs = [...pack([...publicPackages.keys()], tempDir).values()].map(({ path }) => path);
  const project = { projectDir: join(tempDir, "project"), nodeUrl: node.url };
  createProject(project.projectDir, [...tarballs, ...tools.flatMap((tool) => tool.packages)]);

  const programs = [...publicPackages].map(([name, pkg]) => [
    name,
    readReadmeExample(pkg.directory),
  ]);
  programs.push(["a cluster", CLUSTER_PROGRAM]);
  const paths = compilePrograms(
    programs.map(([, source]) => source),
    project,
  );
  const scripts = programs.map(([name], index) => [name, paths[index]]);

  for (const { check } of tools) {
    check({ ...project, programs, scripts });
  }
} finally {
  node.stop();
  rmSync(tempDir, { recursive: true, force: true });
}
