// Runs the examples of a package in a project that has installed it.
import { spawn } from "node:child_process";
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { ROOT } from "../workspace.mjs";
import { run } from "./run.mjs";

const DND_SCRIPT = join(ROOT, "packages/server/bin/dnd.js");
const EXAMPLE_TIMEOUT_MS = 60_000;

/** The node URL that examples use. It is replaced with the URL of the node started here. */
export const EXAMPLE_URL = "http://127.0.0.1:6080";

/** The configuration of a strict project that depends on a package. */
const CONSUMER_TSCONFIG = {
  compilerOptions: {
    target: "es2023",
    lib: ["es2023", "esnext.disposable"],
    module: "nodenext",
    strict: true,
    exactOptionalPropertyTypes: true,
    noUncheckedIndexedAccess: true,
    types: ["node"],
    typeRoots: [join(ROOT, "node_modules/@types")],
    rootDir: ".",
    outDir: "out",
  },
  include: ["*.ts"],
};

/** Creates a project in a new directory, and installs packages or tarballs into it. */
export function createProject(projectDir, specs) {
  mkdirSync(projectDir);
  writeFileSync(join(projectDir, "package.json"), '{ "private": true, "type": "module" }');
  install(projectDir, specs);
}

/** Installs packages or tarballs into a project. */
export function install(projectDir, specs) {
  const flags = ["--no-audit", "--no-fund", "--prefer-offline"];
  run("npm", ["install", ...flags, ...specs], { cwd: projectDir });
}

/** Returns the first TypeScript example of a package's README. */
export function readReadmeExample(directory) {
  const readme = readFileSync(join(directory, "README.md"), "utf8");
  const example = /^```ts\n(.*?)^```$/ms.exec(readme)?.[1];
  if (example === undefined) {
    throw new Error("README.md has no ```ts example");
  }

  return example;
}

/** Returns the doc comment examples that are complete programs: those that start with an import. */
export function readDocCommentExamples(directory) {
  const sources = readdirSync(directory, { recursive: true }).filter((path) =>
    /^(?!dist|node_modules).*(?<!_test|\.d)\.ts$/.test(path),
  );

  return sources
    .map((path) => readFileSync(join(directory, path), "utf8"))
    .flatMap((source) => [...source.matchAll(/^ *\* ```ts\n(.*?)^ *\* ```$/gms)])
    .map(([, block]) => block.replaceAll(/^ *\* ?/gm, ""))
    .filter((example) => example.startsWith("import "));
}

/** Type-checks the programs in a project directory, and returns the compiled scripts' paths. */
export function compilePrograms(programs, { projectDir, nodeUrl }) {
  for (const [index, program] of programs.entries()) {
    const source = `${program.replaceAll(EXAMPLE_URL, nodeUrl)}\nexport {};\n`;
    writeFileSync(join(projectDir, `example${index}.ts`), source);
  }

  writeFileSync(join(projectDir, "tsconfig.json"), JSON.stringify(CONSUMER_TSCONFIG));
  run(join(ROOT, "node_modules/.bin/tsc"), ["-p", "."], { cwd: projectDir });

  return programs.map((_, index) => join(projectDir, `out/example${index}.js`));
}

/** Runs a script to its end and returns its output. `runtime` is the command that runs it. */
export function runScript(script, { projectDir, nodeUrl, runtime = [process.execPath] }) {
  const [program, ...args] = runtime;
  const options = { cwd: projectDir, env: { DND_URL: nodeUrl }, timeoutMs: EXAMPLE_TIMEOUT_MS };

  try {
    return run(program, [...args, script], options);
  } catch (cause) {
    const source = readFileSync(script, "utf8").slice(0, 2000);
    throw new Error(`${cause.message}\nThe failing example:\n${source}`, { cause });
  }
}

/** Type-checks the programs in a project directory, then runs them one at a time. */
export function runPrograms(programs, project) {
  for (const script of compilePrograms(programs, project)) {
    runScript(script, project);
  }
}

/** Starts an ephemeral node, and returns the URL of its web port. */
export async function startNode() {
  run(process.execPath, ["tools/build.mjs", "tools/harness"], { cwd: ROOT });
  const { readReadyLine } = await import("@dnd/harness");

  const flags = ["--ephemeral", "--port", "0", "--server-port", "0", "-q"];
  const node = spawn(process.execPath, [DND_SCRIPT, ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });

  const ready = await readReadyLine(node.stdout);
  if (ready === undefined) {
    throw new Error("The node for the examples exited before it was ready");
  }
  return { url: `http://${ready.web}`, stop: () => node.kill() };
}
