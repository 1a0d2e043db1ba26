import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, existsSync, openSync } from "node:fs";
import process from "node:process";
import type { Readable } from "node:stream";
import { DEADLINE_MS, DND_BIN, eventually, readReadyLine } from "@dnd/harness";
import { expect } from "chai";
import { skip } from "../support/prerequisites.ts";

const FLAGS = ["--ephemeral", "--port=0", "--server-port=0", "--access-log"];
const MAX_ROUNDS = 200;

describe("A node whose log cannot be written", () => {
  let child: ChildProcess | undefined;
  afterEach(() => {
    child?.kill("SIGKILL");
    child?.stderr?.destroy();
  });

  /** Starts a node, and sends it requests until its metrics show dropped lines. */
  async function overflowLog(stderr: "pipe" | number): Promise<ChildProcess> {
    child = spawn(process.execPath, [DND_BIN, ...FLAGS], { stdio: ["ignore", "pipe", stderr] });
    const ready = await readReadyLine(child.stdout as Readable);
    const get = async (path: string) => {
      const signal = AbortSignal.timeout(DEADLINE_MS);
      return (await fetch(`http://${ready?.http}${path}`, { signal })).text();
    };

    for (let round = 0; round < MAX_ROUNDS; round++) {
      await Promise.all(Array.from({ length: 100 }, () => get(`/kv/${"k".repeat(1_000)}`)));
      if (/^dnd_log_lines_dropped_total [1-9]/m.test(await get("/metrics"))) {
        return child;
      }
    }
    return expect.fail("No line was dropped");
  }

  async function expectGracefulExit(node: ChildProcess): Promise<void> {
    node.kill("SIGTERM");
    expect(await once(node, "exit")).to.deep.equal([0, null]);
  }

  it("keeps serving and stops on SIGTERM, if the pipe is not read", async () => {
    await expectGracefulExit(await overflowLog("pipe"));
  });

  it("keeps serving and stops on SIGTERM, if the disk is full", async function () {
    if (!existsSync("/dev/full")) {
      skip(this, "this test needs /dev/full");
    }
    const descriptor = openSync("/dev/full", "w");

    await expectGracefulExit(await overflowLog(descriptor).finally(() => closeSync(descriptor)));
  });

  it("reports the gap once the pipe is read again", async () => {
    const node = await overflowLog("pipe");

    let log = "";
    node.stderr?.on("data", (chunk: Buffer) => (log += chunk.toString()));

    await eventually(() => expect(log.includes('"droppedLines"')).to.equal(true));
    await expectGracefulExit(node);
  });
});

describe("A command whose output is closed early", () => {
  // A worker thread pipes its output to the main thread's, which adds an error listener there.
  const withWorker = `--import=data:text/javascript,import { register } from "node:module"; register("data:text/javascript,")`;

  for (const [flag, exitCode] of [
    ["--help", 0],
    ["--no-such-flag", 2],
  ] as const) {
    it(`exits with ${exitCode} after dnd start ${flag}`, async () => {
      const child = spawn(process.execPath, [withWorker, DND_BIN, "start", flag]);
      child.stdout.destroy();
      child.stderr.destroy();

      expect(await once(child, "exit")).to.deep.equal([exitCode, null]);
    });
  }
});
