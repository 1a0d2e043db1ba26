// Checks what the documentation says about package managers, compilers, test runners, bundlers and
// runtimes, with the settings that it gives. Each tool is installed into a temporary project.
//
//     npm run compat-check [-- npm pnpm esbuild next16 next15 deno bun workers]
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import process from "node:process";
import { buildOrExit } from "./build.mjs";
import {
  compilePrograms,
  createProject,
  EXAMPLE_URL,
  install,
  readReadmeExample,
  runScript,
  startNode,
} from "./examples.mjs";
import { readDocumentedBlock } from "./documented_block.mjs";
import { checkProjects } from "./projects.mjs";
import { report, run } from "./run.mjs";
import { pack, publicPackages } from "./tarballs.mjs";

/** The packages that work inside a bundle. */
const BUNDLEABLE = new Set([
  "@dnd/api",
  "@dnd/async",
  "@dnd/client",
  "@dnd/locking",
  "@dnd/protocol",
  "@dnd/resp",
]);

/** Uses the HTTP server where a cluster is not supported. */
const SINGLE_NODE_PROGRAM = `
import { createClient } from "@dnd/client";
import { createNode } from "@dnd/server";

const node = await createNode({ ephemeral: true, http: { port: 0 } });
await createClient({ urls: ["http://" + node.httpAddress] }).put("greeting", "hello", { w: "all" });
await node.close();
`;

/** Uses the native addons, the gossip worker, peer RPCs and the HTTP server. */
const CLUSTER_PROGRAM = `
import { createNode } from "@dnd/server";

const first = await createNode({ ephemeral: true, http: { port: 0 } });
const second = await createNode({ ephemeral: true, seeds: [first.gossipAddress] });
await second.ready();
await first.put("greeting", "hello", { w: "all" });
const greeting = await second.get("greeting", { r: "all" });
await second.close();
await first.close();
`;

/** Sends concurrent requests to a worker, in Cloudflare's runtime. */
const WORKER_HOST = `
import assert from "node:assert/strict";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";

const options = convertV4MiniflareOptions({
  modules: true,
  scriptPath: "dist/worker.js",
  compatibilityDate: "2025-05-05",
  bindings: { DND_URL: process.env.DND_URL },
  cf: false,
});
const worker = new Miniflare(options);
const visit = async () => (await (await worker.dispatchFetch("http://localhost/")).json()).value;
const counts = await Promise.all([visit(), visit(), visit()]).finally(() => worker.dispose());
assert.deepEqual(counts.sort(), [1, 2, 3]);
`;

/** A comment in the documented configuration, and the two lines that it replaces. */
const NEXT_15_NOTE = /\/\/ In Next\.js 15.*`(.*)`\n.*\n.*/;

/** The application that next_servers.mjs sends requests to. */
const NEXT_APP = {
  "app/embedded/route.js": `
import { createClient } from "@dnd/client";
import { partitionOf } from "@dnd/protocol";
import { connection } from "next/server";
${CLUSTER_PROGRAM}
export async function GET() {
  await connection();
  const client = createClient({ urls: [process.env.DND_URL] });
  await client.put("partition", partitionOf("user1"));
  return Response.json([greeting, await client.get("partition")]);
}`,

  "app/layout.js": `
import { Suspense } from "react";

export default ({ children }) => <html><body><Suspense>{children}</Suspense></body></html>;`,

  "app/page.js": `
import { unstable_cacheTag as cacheTag } from "next/cache";
import { connection } from "next/server";

async function cachedId() {
  "use cache";
  cacheTag("id");
  return crypto.randomUUID();
}

export default async function Page() {
  await connection();
  return <output>{await cachedId()}</output>;
}`,

  "app/revalidate/route.js": `
import { revalidatePath, revalidateTag } from "next/cache";

export async function POST(request) {
  const { tag, path } = await request.json();
  tag ? revalidateTag(tag, "max") : revalidatePath(path);
  return new Response();
}`,
};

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

function checkNext(project, { major, bundlerFlags }) {
  const config = readDocumentedBlock("integrations.md", "serverExternalPackages");
  const handler = readDocumentedBlock("integrations.md", "nextCache");
  const files = {
    ...NEXT_APP,
    "next.config.mjs": major === 15 ? config.replace(NEXT_15_NOTE, "$1") : config,
    "cache.mjs": handler.replace(EXAMPLE_URL, project.nodeUrl),
  };
  for (const [name, contents] of Object.entries(files)) {
    writeProjectFile(project, name, contents);
  }
  rmSync(join(project.projectDir, "tsconfig.json"), { force: true });

  const env = { NEXT_TELEMETRY_DISABLED: "1", DND_URL: project.nodeUrl };
  const options = { cwd: project.projectDir, env };
  for (const [bundler, flags] of Object.entries(bundlerFlags)) {
    report(`Next.js ${major} with ${bundler}`, () => {
      rmSync(join(project.projectDir, ".next"), { recursive: true, force: true });
      run("npx", ["next", "build", ...flags], options);
      run(process.execPath, [join(import.meta.dirname, "next_servers.mjs")], options);
    });
  }
}

function nextTool(major, bundlerFlags) {
  return {
    packages: [`next@${major}`, "react", "react-dom"],
    check: (project) => checkNext(project, { major, bundlerFlags }),
  };
}

function checkRuntime(project, [name, ...args]) {
  const bin = join(project.projectDir, "node_modules/.bin");
  const runtime = [join(bin, name), ...args];

  for (const [title, script] of project.scripts) {
    report(`${title} on ${name}`, () => {
      const runProgram = () => void runScript(script, { ...project, runtime });
      if (name === "bun" && title === "a cluster") {
        assert.throws(runProgram, /Cannot form a cluster with .* on Bun/);
        return "refused";
      }
      return runProgram();
    });
  }

  report(`refusal of a key on ${name}`, () => {
    const options = { cwd: project.projectDir, timeoutMs: 60_000 };
    const keyFile = writeProjectFile(project, "key", run(join(bin, "dnd"), ["keygen"], options));
    const start = ["node_modules/@dnd/server/bin/dnd.js", "start", "--key-file", keyFile];
    assert.throws(() => run(runtime[0], [...args, ...start], options), /TLS with pre-shared keys/);
  });
}

function checkWorkers(project) {
  report("@dnd/client on Cloudflare Workers", () => {
    writeProjectFile(project, "worker.js", readDocumentedBlock("integrations.md", "env.DND_URL"));
    const flags = ["--bundle", "--format=esm", "--outdir=dist"];
    run("npx", ["esbuild", "worker.js", ...flags], { cwd: project.projectDir });
    runScript(writeProjectFile(project, "host.mjs", WORKER_HOST), project);
  });
}

const TOOLS = {
  npm: { packages: [], check: (project) => checkProjects("npm", project) },
  pnpm: { packages: ["pnpm@12"], check: (project) => checkProjects("pnpm", project) },
  esbuild: { packages: ["esbuild"], check: checkEsbuild },
  next16: nextTool(16, { Turbopack: [], webpack: ["--webpack"] }),
  next15: nextTool(15, { Turbopack: ["--turbopack"], webpack: [] }),
  deno: { packages: ["deno"], check: (project) => checkRuntime(project, ["deno", "run", "-A"]) },
  bun: { packages: ["bun"], check: (project) => checkRuntime(project, ["bun"]) },
  workers: { packages: ["esbuild", "miniflare@5"], check: checkWorkers },
};

const toolNames = process.argv.length > 2 ? process.argv.slice(2) : Object.keys(TOOLS);
const tools = toolNames.map((name) => TOOLS[name] ?? assert.fail(`Unknown tool "${name}"`));

buildOrExit([...publicPackages.keys()]);

const node = await startNode();
const tempDir = mkdtempSync(join(tmpdir(), "dnd-compat-"));
try {
  const tarballs = [...pack([...publicPackages.keys()], tempDir).values()].map(({ path }) => path);
  const project = { projectDir: join(tempDir, "project"), nodeUrl: node.url };
  createProject(project.projectDir, tarballs);

  const programs = [...publicPackages].map(([name, pkg]) => [
    name,
    readReadmeExample(pkg.directory),
  ]);
  programs.push(["a single node", SINGLE_NODE_PROGRAM], ["a cluster", CLUSTER_PROGRAM]);
  const paths = compilePrograms(
    programs.map(([, source]) => source),
    project,
  );
  const scripts = programs.map(([name], index) => [name, paths[index]]);

  for (const { packages, check } of tools) {
    install(project.projectDir, packages);
    check({ ...project, programs, scripts });
  }
} finally {
  node.stop();
  rmSync(tempDir, { recursive: true, force: true });
}
