// Turns the examples of a documentation page into one shell script, and runs it.
//
// - A `sh` block runs as written. A `ts` block is compiled, and runs at its position in the page.
// - A `typescript` block is a file of tools/examples/modelling, whose page_test.ts runs it.
// - A `python` or `go` block that starts with a file name in a comment is saved under that name.
// - `<!-- run: command -->` performs a step that the reader does by hand, such as killing a node.
// - `<!-- include: page.md, Heading -->` runs the examples of that section of another page.
// - `<!-- start afresh -->` ends a script. The examples after it run without the earlier nodes.
// - A comment of the form `# prints text` or `// prints text` states expected output.
// - A `bash` block does not run here. It is for steps that rebuild the repository, or that need
//   Kubernetes, a Redis server (see redis/migration_test.ts) or the
//   tools of `e2e:openapi-check`.
// - `~/dnd` is this repository. A page that runs `npm install` starts with nothing installed. The
//   other pages have the `dnd` command and the workspace's packages.
import { spawn, spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdirSync, readFileSync, symlinkSync, unlinkSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { delimiter, join, resolve } from "node:path";
import process from "node:process";
import { text } from "node:stream/consumers";

const REPOSITORY = resolve(import.meta.dirname, "../../..");
const NODE_MODULES = join(REPOSITORY, "node_modules");

/** A page takes seconds on an idle machine. This limit also allows for a heavily loaded one. */
export const PAGE_TIMEOUT_MS = 240_000;

const EXAMPLE_PATTERN = /^(?:```(ts|sh)\n(.*?)^```|<!-- run: (.*?) -->)$/gms;
const INCLUDE_PATTERN = /^<!-- include: (\S+), (.*) -->$/gm;
const FILE_PATTERN = /^```(?:python|go)\n((?:#|\/\/) (\w+\.\w+)\n.*?)^```$/gms;
const EXPECTED_OUTPUT_PATTERN = /(?<=(?:#|\/\/) prints ).*$/gm;
const NODE_COMMAND_PATTERN = /^dnd (?:start|join)\b/gm;

/**
 * Stands in for the reader's terminals. A command that the reader would leave running in its
 * own terminal moves to the background after its first line of output. `stop N` and `crash N` end
 * the Nth background process, counted from 0. A node's terminal lacks the clients' `DND_TLS_CA`.
 */
const SHELL_PRELUDE = `
set -euo pipefail
pids=()
background() {
  exec {output}< <(unset DND_TLS_CA; exec "$@")
  pids+=($!)
  read -r first_line <&$output
  cat <&$output &
}
curl() {
  if [ "$1" = -N ]; then background curl -s "$@"; else command curl -sS "$@" && echo; fi
}
stop() { kill "\${pids[$1]}"; tail --pid="\${pids[$1]}" -f /dev/null; }
crash() { kill -9 "\${pids[$1]}"; }
trap 'kill "\${pids[@]}" 2>/dev/null || true; wait' EXIT
`;

const TSCONFIG = {
  compilerOptions: {
    target: "es2023",
    lib: ["es2023", "esnext.disposable"],
    module: "nodenext",
    strict: true,
    skipLibCheck: true,
    types: ["node"],
  },
};

/** The examples of one page, ready to run. */
export interface PageScript {
  directory: string;
  /** The loopback address that replaces `localhost`. */
  host: string;
  /** The shell commands, in the order of the page. */
  commands: string;
  /** The text of all code blocks. */
  source: string;
  /** The texts of the `prints` comments, in order. */
  expectedOutput: string[];
}

export interface ScriptResult {
  exitCode: number | null;
  stdout: string;
  stderr: string;
}

/** Returns a section of a page, with its subsections. */
function readSection(pageName: string, heading: string): string {
  const markdown = readFileSync(join(REPOSITORY, "packages/docs", pageName), "utf8");
  const [, marker = "", rest] = new RegExp(`^(##+) ${heading}\n(.*)`, "ms").exec(markdown) ?? [];
  if (rest === undefined) {
    throw new Error(`${pageName} has no heading "${heading}"`);
  }

  const [section = ""] = rest.split(new RegExp(`^#{2,${marker.length}} `, "m"));
  return section;
}

/** Extracts the examples of a page, and writes its TypeScript blocks to a new directory. */
export function extractExamples(markdown: string, directory: string): PageScript {
  // The examples use the default ports, so each page gets its own range of loopback addresses.
  const subnet = `127.${randomInt(1, 251)}.${randomInt(250)}`;
  const host = `${subnet}.1`;
  const page = markdown
    .replace(INCLUDE_PATTERN, (_, name: string, heading: string) => readSection(name, heading))
    .replace(/localhost|127\.0\.0\.1/g, host)
    .replaceAll("10.0.0.", `${subnet}.`);

  mkdirSync(directory);
  writeFileSync(join(directory, "package.json"), JSON.stringify({ type: "module" }));

  for (const [, code = "", name = ""] of page.matchAll(FILE_PATTERN)) {
    writeFileSync(join(directory, name), code);
  }

  let commands = "";
  let source = "";
  for (const match of page.matchAll(EXAMPLE_PATTERN)) {
    const [, language, code = "", manualStep] = match;
    source += code;

    if (language === "ts") {
      writeFileSync(join(directory, `example${match.index}.ts`), `${code}\nexport {};\n`);
      commands += `node ~/example${match.index}.js\n`;
    } else {
      commands += `${manualStep ?? code}\n`;
    }
  }

  commands = commands.replace(NODE_COMMAND_PATTERN, "background $& -q");

  const expectedOutput = source.match(EXPECTED_OUTPUT_PATTERN) ?? [];
  return { directory, host, commands, source, expectedOutput };
}

/** Type-checks and compiles all TypeScript examples below a directory. Throws if that fails. */
export function compileExamples(directory: string): void {
  symlinkSync(NODE_MODULES, join(directory, "node_modules"));
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify(TSCONFIG));

  const args = [join(NODE_MODULES, "@typescript/native/bin/tsc"), "--project", directory];
  const { status, stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
  unlinkSync(join(directory, "node_modules"));
  if (status !== 0) {
    throw new Error(`The examples do not compile:\n${stdout}`);
  }
}

/** Makes the page's directory the reader's home, and returns the variables that select it. */
function prepareHome({ directory, commands }: PageScript): NodeJS.ProcessEnv {
  symlinkSync(REPOSITORY, join(directory, "dnd"));
  if (!/\bnpm (?:install|i)\b/.test(commands)) {
    symlinkSync(NODE_MODULES, join(directory, "node_modules"));
  }

  // npm and nx add the workspace's commands to PATH, which would hide a failed installation.
  const systemPath = (process.env["PATH"] ?? "")
    .split(delimiter)
    .filter((entry) => !entry.endsWith("node_modules/.bin"));
  const path = [join(directory, "global/bin"), join(directory, "node_modules/.bin"), ...systemPath];

  return {
    HOME: directory,
    PATH: path.join(delimiter),
    npm_config_prefix: join(directory, "global"),
    npm_config_offline: "true",
    // Go would otherwise compile its standard library again in every new home directory.
    GOCACHE: process.env["GOCACHE"] ?? join(homedir(), ".cache/go-build"),
  };
}

/** Runs a page's examples. On timeout, `timeout` also ends the nodes that they have started. */
export async function runExamples(script: PageScript): Promise<ScriptResult> {
  const timeoutSeconds = String(PAGE_TIMEOUT_MS / 1000);
  const shell = spawn("timeout", [timeoutSeconds, "bash", "-c", SHELL_PRELUDE + script.commands], {
    cwd: script.directory,
    env: {
      ...process.env,
      ...prepareHome(script),
      // The examples run the built packages, as a reader does. All other tests run the sources.
      NODE_OPTIONS: "",
      DND_ADDRESS: script.host,
      DND_URL: `http://${script.host}:6080`,
    },
    stdio: ["ignore", "pipe", "pipe"],
  });

  const closed = new Promise<number | null>((onClose) => shell.on("close", onClose));
  const [stdout, stderr] = await Promise.all([text(shell.stdout), text(shell.stderr)]);
  return { exitCode: await closed, stdout, stderr };
}
