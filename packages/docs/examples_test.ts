// Runs what the pages tell people to type, each page from top to bottom as one shell script. Its TypeScript is compiled and run where it
// stands. A comment that begins with "prints" says what must come out; what a reader does by hand stands in `<!-- run: ... -->`.
import { expect } from "chai";
import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { text } from "node:stream/consumers";

const home = resolve(import.meta.dirname, "..");
const root = resolve(home, "../..");

/** A page takes some seconds, but others may use the machine, too. */
const LIMIT_S = 240;

/** What has a terminal of its own runs on in the background, once its first line is there. */
const SHELL = `
set -euo pipefail
running=()
background() {
  exec {out}< <(exec "$@")
  running+=($!)
  read -r line <&$out
  cat <&$out &
}
dnd() {
  case "$1" in
    start | join) background node --no-opt "$DND" "$@" -q ;;
    *) node "$DND" "$@" ;;
  esac
}
curl() {
  if [ "$1" = -N ]; then background curl -s "$@"; else command curl -sS "$@"; echo; fi
}
npm() { true; }
stop() { kill "\${running[$1]}"; tail --pid="\${running[$1]}" -f /dev/null; }
crash() { kill -9 "\${running[$1]}"; }
trap 'kill "\${running[@]}" 2>/dev/null || true; wait' EXIT
`;

const EXAMPLE = /^(?:```(ts|sh)\n(.*?)^```|<!-- run: (.*?) -->)$/gms;

interface Run {
  /** All code of the page. */
  code: string;
  output: string;
  errors: string;
  status: unknown;
}

/** The examples have the usual ports, but each page has addresses that nobody else uses. */
function randomNet(): string {
  const below = (end: number): number => Math.floor(Math.random() * end);
  return `127.${1 + below(250)}.${below(250)}`;
}

async function runPage(folder: string, script: string, net: string): Promise<Omit<Run, "code">> {
  const shell = spawn("timeout", [`${LIMIT_S}`, "bash", "-c", SHELL + script], {
    cwd: folder,
    env: {
      ...process.env,
      DND: join(root, "packages/server/bin/dnd.js"),
      DND_ADDRESS: `${net}.1`,
      DND_URL: `http://${net}.1:6080`,
    },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const ended = new Promise((resume) => shell.on("close", resume));
  const [output, errors] = await Promise.all([text(shell.stdout), text(shell.stderr)]);
  return { output, errors, status: await ended };
}

describe("the examples of the manual", () => {
  const temp = mkdtempSync(join(tmpdir(), "dnd-docs-"));
  const runs = new Map<string, Promise<Run>>();
  const names = readdirSync(home).filter((name) => /^(?!reference).*\.md$/.test(name));

  before(() => {
    symlinkSync(join(root, "node_modules"), join(temp, "node_modules"));
    writeFileSync(join(temp, "package.json"), '{ "type": "module" }');
    const pages = names.map((name) => {
      const folder = join(temp, name);
      mkdirSync(folder);
      const net = randomNet();
      const page = readFileSync(join(home, name), "utf8")
        .replace(/localhost|127\.0\.0\.1/g, `${net}.1`)
        .replaceAll("10.0.0.", `${net}.`);
      const blocks = [...page.matchAll(EXAMPLE)].map(([, language, code = "", byHand = ""], at) => {
        if (language !== "ts") return { code, script: `${code}${byHand}\n` };
        writeFileSync(join(folder, `${at}.ts`), `${code}\nexport {};\n`);
        return { code, script: `node ${at}.js\n` };
      });
      const script = blocks.map((block) => block.script).join("");
      const code = blocks.map((block) => block.code).join("");
      return { name, code, run: () => runPage(folder, script, net) };
    });
    const compilerOptions = {
      ...{ target: "es2023", lib: ["es2023", "esnext.disposable"], module: "nodenext" },
      ...{ strict: true, skipLibCheck: true, types: ["node"] },
    };
    writeFileSync(join(temp, "tsconfig.json"), JSON.stringify({ compilerOptions }));
    const tsc = join(root, "node_modules/typescript/bin/tsc");
    const { status, stdout } = spawnSync(process.execPath, [tsc, "-p", temp], { encoding: "utf8" });
    expect(status, stdout).to.equal(0);
    // All at once: they mostly wait, for nodes that come and go.
    for (const { name, code, run } of pages) {
      runs.set(
        name,
        run().then((result) => ({ code, ...result })),
      );
    }
  });
  after(() => rmSync(temp, { recursive: true, force: true }));

  for (const name of names) {
    it(`${name} runs`, async () => {
      const { code, output, errors, status } = (await runs.get(name)) as Run;
      expect(status, `${output}\n${errors}`).to.equal(0);
      let rest = output;
      for (const [, expected = ""] of code.matchAll(/(?:#|\/\/) prints (.*)$/gm)) {
        expect(rest).to.include(expected);
        rest = rest.slice(rest.indexOf(expected) + expected.length);
      }
      for (const [, error] of output.matchAll(/urn:dnd:error:([\w-]+)/g)) {
        expect(code, output).to.include(error);
      }
    }).timeout(1000 * (LIMIT_S + 10));
  }
});
