// Rehearses a release in a temporary copy of the working tree. It follows getting_started.md,
// runs `nx release` against a Verdaccio registry on the loopback interface, installs each package
// alone from there, and runs its README example. Nothing is tagged here or published elsewhere.
//
//     npm run release-check
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { ROOT, readManifest } from "../workspace.mjs";
import { createProject, readReadmeExample, runPrograms, startNode } from "./examples.mjs";
import { readDocumentedBlock } from "./documented_block.mjs";
import { report, run } from "./run.mjs";
import { publicPackages } from "./tarballs.mjs";

/** The last version that runs on Node.js 20. It is installed on demand to keep `npm ci` small. */
const VERDACCIO = "verdaccio@6.8.0";

const tempDir = mkdtempSync(join(tmpdir(), "dnd-release-"));
const cloneDir = join(tempDir, "dnd");
const git = (...args) => run("git", args, { cwd: cloneDir });

/** Creates a repository whose only commit holds the working tree, without ignored files. */
function copyRepository() {
  const listArgs = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  for (const file of run("git", listArgs, { cwd: ROOT }).split("\0")) {
    if (file !== "" && existsSync(join(ROOT, file))) {
      cpSync(join(ROOT, file), join(cloneDir, file));
    }
  }

  git("init");
  git("config", "user.name", "Release check");
  git("config", "user.email", "release-check@example.com");
  git("add", "--all");
  git("commit", "--message", "chore: copy the working tree");
}

/** Checks that `npm pack` refuses before `npm ci`, and builds the package after it. */
function checkPackInUnbuiltClone() {
  const packArgs = ["pack", "--json", "--dry-run", "--workspace", "@dnd/store"];
  assert.throws(() => run("npm", packArgs, { cwd: cloneDir }), /run .?"npm ci.?"/);

  run("npm", ["ci", "--no-audit", "--prefer-offline"], { cwd: cloneDir });
  assert.match(run("npm", packArgs, { cwd: cloneDir }), /"dist\/mod\.js"/);
}

/** Follows the page's instructions for a copy that does not depend on the clone. */
function checkDocumentedTarballs() {
  const projectDir = join(tempDir, "vendored");
  createProject(projectDir, []);

  const commands = readDocumentedBlock("getting_started.md", "run pack").replaceAll(
    "~/dnd",
    cloneDir,
  );
  run("bash", ["-ec", commands], { cwd: projectDir });
  runPrograms([readReadmeExample(join(ROOT, "packages/store"))], { projectDir });
}

async function findFreePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  await once(server.close(), "close");
  return port;
}

/** Starts a registry, and returns the environment variables that direct npm to it. */
async function startRegistry() {
  const directory = join(tempDir, "verdaccio");
  createProject(directory, [VERDACCIO]);

  const config = {
    storage: "./storage",
    web: { enable: false },
    log: { type: "stdout", level: "error" },
    uplinks: { upstream: { url: run("npm", ["config", "get", "registry"], { cwd: ROOT }).trim() } },
    packages: {
      // Without a proxy, these packages can come only from this release.
      "@dnd/*": { access: "$all", publish: "$all" },
      "**": { access: "$all", proxy: "upstream" },
    },
  };
  writeFileSync(join(directory, "config.yaml"), JSON.stringify(config));

  const address = `127.0.0.1:${await findFreePort()}`;
  const args = ["--config", "config.yaml", "--listen", address];
  const child = fork(join(directory, "node_modules/.bin/verdaccio"), args, { cwd: directory });
  await new Promise((resolve, reject) => {
    child.once("message", resolve);
    child.once("exit", () => reject(new Error("Verdaccio exited before it was ready")));
  });

  // This file replaces the user's, so that no real token or scoped registry applies. npm refuses
  // to publish without a token, although Verdaccio needs none.
  const url = `http://${address}/`;
  const npmrc = join(directory, "npmrc");
  writeFileSync(npmrc, `@dnd:registry=${url}\n//${address}/:_authToken=unused\n`);

  const env = { npm_config_userconfig: npmrc, npm_config_registry: url };
  return { env, stop: () => child.kill() };
}

/** Runs the commands of the release workflow. */
function release(args, env) {
  run("npx", ["nx", "release", "--skip-publish", ...args], { cwd: cloneDir, env });
  run("npx", ["nx", "release", "publish"], { cwd: cloneDir, env });
}

/** Checks that a breaking change releases its package and the dependents, and nothing else. */
function checkIndependentRelease(env) {
  const versionOf = (name) => readManifest(join(cloneDir, "packages", name)).version;
  const storeVersion = versionOf("store");

  writeFileSync(join(cloneDir, "packages/gossip/change.txt"), "");
  git("add", "--all");
  git("commit", "--message", "feat(gossip)!: rehearse a second release");
  release([], env);

  const changelog = readFileSync(join(cloneDir, "packages/gossip/CHANGELOG.md"), "utf8");
  assert.match(changelog, /rehearse a second release/);
  assert.equal(versionOf("store"), storeVersion);

  const range = run("npm", ["view", "@dnd/server", "dependencies.@dnd/gossip"], {
    cwd: tempDir,
    env,
  });
  assert.equal(range.trim(), `^${versionOf("gossip")}`);

  // The released commit must still install, with every workspace package linked.
  assert.equal(git("status", "--porcelain"), "");
  run("npm", ["ci", "--dry-run"], { cwd: cloneDir, env });
}

/** Runs each README example, against a node that the published `dnd` command starts. */
async function checkPublishedPackages(env) {
  const prefix = join(tempDir, "global");
  mkdirSync(prefix);
  run("npm", ["install", "--global", "--prefix", prefix, "@dnd/server"], { cwd: tempDir, env });
  const node = await startNode([join(prefix, "bin/dnd")]);

  for (const [name, { directory }] of publicPackages) {
    report(`${name} from the registry`, () => {
      const projectDir = join(tempDir, basename(directory));
      createProject(projectDir, [name], { env });
      runPrograms([readReadmeExample(directory)], { projectDir, nodeUrl: node.url });
    });
  }

  node.stop();
}

let registry;
try {
  copyRepository();
  report("npm pack in an unbuilt clone", checkPackInUnbuiltClone);
  report("tarballs from a clone", checkDocumentedTarballs);

  registry = await startRegistry();
  report("first release", () => release(["patch", "--first-release"], registry.env));
  report("second release", () => checkIndependentRelease(registry.env));
  await checkPublishedPackages(registry.env);
} finally {
  registry?.stop();
  rmSync(tempDir, { recursive: true, force: true });
}
