// Releases a clone to a registry on loopback by hand, uses each package from there, and then
// releases a fix with the commands of the release workflow, which has no token.
import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import process from "node:process";
import { DEADLINE_MS } from "@dnd/harness";
import { ROOT, readManifest } from "../workspace.mjs";
import { createProject, readReadmeExample, runPrograms, startNode } from "./examples.mjs";
import { run } from "./run.mjs";
import { publicPackages } from "./tarballs.mjs";

const PROJECT_NAMES = [...publicPackages.values()].map(({ manifest }) => manifest.nx.name);
const FIX = "rehearse a fix";

export async function rehearsePackages({ clone, tempDir }) {
  run(process.execPath, ["tools/on_demand/install.mjs", "registry"], { cwd: ROOT });
  const node = await startNode();
  const server = fork(join(ROOT, "tools/on_demand/registry/serve.mjs"), [
    join(tempDir, "registry"),
  ]);

  try {
    const [registry] = await once(server, "message", { signal: AbortSignal.timeout(DEADLINE_MS) });
    rehearse({ clone, tempDir, registry, nodeUrl: node.url });
  } finally {
    node.stop();
    server.kill();
  }
}

function rehearse({ clone, tempDir, registry, nodeUrl }) {
  // The variables of the nx that runs this script would direct the clone's nx to the repository.
  const inherited = Object.keys(process.env).filter((name) =>
    /^NX_|^npm_config_local_prefix$/.test(name),
  );
  const env = Object.fromEntries(inherited.map((name) => [name, undefined]));
  const inClone = (program, ...args) => run(program, args, { cwd: clone, env });
  const listTags = () => inClone("git", "tag").split("\n").filter(Boolean);
  const versionOf = (name) => readManifest(join(clone, "packages", name)).version;

  /** Publishes as the owner does for a package's first version, after `npm login`. */
  function publishByHand() {
    const login = { [`npm_config_${registry.replace("http:", "")}:_authToken`]: "owner" };
    for (const { directory } of publicPackages.values()) {
      run(process.execPath, ["../../tools/release/publish.mjs", `--registry=${registry}`], {
        cwd: join(clone, "packages", basename(directory)),
        env: { ...env, ...login },
      });
    }
  }

  /** Publishes with what GitHub Actions gives to a job that has `id-token: write`. */
  function publishAsWorkflow() {
    const identity = {
      GITHUB_ACTIONS: "true",
      ACTIONS_ID_TOKEN_REQUEST_URL: `${registry}id-token`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: "job",
    };
    run("npx", ["nx", "release", "publish", `--registry=${registry}`], {
      cwd: clone,
      env: { ...env, ...identity },
    });
  }

  /** Returns the new tags. */
  function release(publish = publishAsWorkflow) {
    const before = listTags();
    inClone(process.execPath, "tools/release/tag.mjs");
    publish();
    const tags = listTags().filter((tag) => !before.includes(tag));
    console.log(`Released ${tags.join(", ") || "nothing"}`);
    assert.deepEqual(
      tags.filter((tag) => !PROJECT_NAMES.includes(tag.split("@")[0])),
      [],
    );
    return tags;
  }

  /** Installs a package alone, runs its example, and returns the directory of the scope. */
  function use(name) {
    const projectDir = join(tempDir, `${name}-${versionOf(name)}`);
    createProject(projectDir, [
      `--@dnd:registry=${registry}`,
      "--no-prefer-offline",
      `@dnd/${name}`,
    ]);
    const scope = join(projectDir, "node_modules/@dnd");
    assert.equal(readManifest(join(scope, name)).version, versionOf(name));
    checkExactVersions(readManifest(join(scope, name)));
    checkReadme(join(scope, name));
    runPrograms([readReadmeExample(join(scope, name))], { projectDir, nodeUrl });
    return scope;
  }

  // A registry for the scope in the user's own settings would take precedence over --registry.
  writeFileSync(join(clone, ".npmrc"), `@dnd:registry=${registry}`);
  inClone("git", "config", "user.name", "Rehearsal");
  inClone("git", "config", "user.email", "rehearsal@example.com");
  inClone("npm", "ci", "--no-audit", "--no-fund", "--prefer-offline");

  const isFirstRelease = !listTags().some((tag) => tag.startsWith("server@"));
  assert.throws(() => inClone("npm", "publish", "--workspace=@dnd/store"), /nx release publish/);
  if (isFirstRelease) {
    assert.throws(() => inClone("npx", "nx", "release", "version", "--first-release"), /tag\.mjs/);
  }
  const tags = release(publishByHand);
  if (isFirstRelease) {
    assert.deepEqual(tags, PROJECT_NAMES.map((name) => `${name}@0.1.0`).sort());
  }
  PROJECT_NAMES.forEach(use);

  const fixedVersion = versionOf("locking").replace(/\d+$/, (patch) => Number(patch) + 1);
  appendFileSync(join(clone, "packages/locking/mod.ts"), "export const IS_FIXED = true;\n");
  inClone("git", "commit", "--all", "--message", `fix(locking): ${FIX}`);
  assert.ok(!release().some((tag) => tag.startsWith("store@")), "The store needs no release");

  const fixed = join(use("server"), "locking");
  assert.equal(readManifest(fixed).version, fixedVersion);
  assertContains(join(fixed, "dist/mod.js"), "IS_FIXED");
  assertContains(join(fixed, "CHANGELOG.md"), FIX);
  assertContains(
    join(clone, "tools/deploy/helm/dnd/Chart.yaml"),
    `appVersion: ${versionOf("server")}`,
  );

  appendFileSync(join(clone, "package-lock.json"), "\n");
  appendFileSync(join(clone, ".oxlintrc.json"), "\n");
  inClone("git", "commit", "--all", "--message", "fix: change no package");
  assert.deepEqual(release(), [], "A repeated release must change nothing");
  // The next release starts with this, and so fails if the lockfile is out of date.
  inClone("npm", "ci", "--dry-run");

  appendFileSync(join(clone, "package-lock.json"), "\n");
  inClone("git", "commit", "--all", "--message", "deps: update");
  assert.throws(release, /"deps: update" changes the lockfile/);
}

/** With a range, a downgrade would keep newer code, and a new node could differ from its peers. */
function checkExactVersions({ name, dependencies = {} }) {
  for (const [dependency, version] of Object.entries(dependencies)) {
    if (publicPackages.has(dependency)) {
      assert.match(version, /^\d+\.\d+\.\d+$/, `${name} must pin ${dependency}, not "${version}"`);
    }
  }
}

function checkReadme(directory) {
  const readme = readFileSync(join(directory, "README.md"), "utf8");
  assert.doesNotMatch(readme, /\bclone\b|~\/dnd|npx nx/);
  for (const [, target] of readme.matchAll(/\]\((?!\w+:)([^)#]+)/g)) {
    assert.ok(existsSync(join(directory, target)), `${directory} has a dead link to ${target}`);
  }
}

function assertContains(path, text) {
  assert.ok(readFileSync(path, "utf8").includes(text), `${path} lacks "${text}"`);
}
