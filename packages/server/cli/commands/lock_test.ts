import { once } from "node:events";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { type DndProcess, spawnDnd } from "../_test_utils.ts";

/** `timeout` moves to a process group of its own, which only Linux can find. */
const WRAPPER = process.platform === "linux" ? "timeout 100" : "";

/** The job keeps standard output open, so `result` also waits until it has ended. */
const JOB = `${WRAPPER} sh -c 'trap "" INT; echo started; exec sleep 100'`;
const ENDLESS_SCRIPT = `${JOB} & wait`;

describe("dnd lock @slow", () => {
  let node: DndNode;

  beforeEach(async () => {
    node = await createNode({ ephemeral: true, http: {} });
    await node.ready();
  });
  afterEach(() => node.close());

  function lock(...args: string[]): DndProcess {
    return spawnDnd("lock", "job", `--url=${node.httpAddress}`, ...args);
  }

  async function startScript(script: string, ...flags: string[]): Promise<DndProcess> {
    const running = lock(...flags, "--", "sh", "-c", script);
    await once(running.child.stdout, "data");
    return running;
  }

  it("runs a command with the token, returns its exit code, and releases the lock", async () => {
    const script = 'echo "$DND_LOCK_TOKEN"; read -r code; exit "$code"';
    const { child, result } = await startScript(script, "--ttl=10m");
    const held = await node.entry("job");

    child.stdin.end("7\n");

    expect(await result).to.deep.equal({ exitCode: 7, stdout: `${held?.version}\n`, stderr: "" });
    expect(await node.get("job")).to.equal(undefined);
  });

  it("exits with 1 and runs nothing if the lock is held", async () => {
    await node.lock("job", { ttlMs: 600_000 });

    const { exitCode, stdout, stderr } = await lock("--wait=0", "--", "echo", "ran").result;

    expect({ exitCode, stdout }).to.deep.equal({ exitCode: 1, stdout: "" });
    expect(stderr).to.match(/"job".*holder/);
  });

  it("exits with 1 if no node can be reached", async () => {
    await node.close();

    expect(await lock("--", "echo", "ran").result).to.include({ exitCode: 1, stdout: "" });
  });

  it("fails over between several URLs", async () => {
    const stopped = await createNode({ ephemeral: true, http: {} });
    await stopped.close();
    const urls = `--url=${stopped.httpAddress},${node.httpAddress}`;

    const { result } = spawnDnd("lock", "job", urls, `--url=${stopped.httpAddress}`, "--", "true");

    expect(await result).to.include({ exitCode: 0 });
  });

  it("releases the lock if the command cannot be started", async () => {
    const { exitCode, stderr } = await lock("--", "no-such-program").result;

    expect(exitCode).to.equal(127);
    expect(stderr).to.include('"no-such-program"');
    expect(await node.get("job")).to.equal(undefined);
  });

  it("forwards a signal, and stops the remaining jobs before it releases the lock", async () => {
    const { child, result } = await startScript(`trap "exit 9" INT; ${ENDLESS_SCRIPT}`);

    child.kill("SIGINT");

    expect(await result).to.include({ exitCode: 9 });
    expect(await node.get("job")).to.equal(undefined);
  });

  it("stops the remaining jobs if the command is killed", async () => {
    const { child, result } = await startScript(`${JOB} & read -r line; kill -s KILL $$`);

    child.stdin.end("\n");

    expect(await result).to.include({ exitCode: 137 });
  });

  it("is not suspended by job control while the command runs", async () => {
    const script = `trap "echo watched" INT; ${ENDLESS_SCRIPT}; wait`;
    const { child, result } = await startScript(script);
    child.kill("SIGINT");
    await once(child.stdout, "data");

    for (const signal of ["SIGTSTP", "SIGTTIN", "SIGTTOU", "SIGTERM"] as const) {
      child.kill(signal);
    }

    expect(await result).to.include({ exitCode: 143 });
  });

  it("stops waiting for the lock on a signal", async () => {
    await node.lock("job", { ttlMs: 600_000 });
    const { child, result } = lock("--", "echo", "ran");
    while (!(await node.metrics()).includes('route="/kv/{key}"')) {
      await setTimeout(20);
    }

    child.kill("SIGTERM");

    expect(await result).to.include({ exitCode: 143, stdout: "" });
  });

  it("kills a command that ignores SIGTERM, and its children, if the lock is lost", async () => {
    const { result } = await startScript(`trap "" TERM; ${ENDLESS_SCRIPT}`, "--ttl=3s");

    await node.delete("job", { w: "quorum" });

    const { exitCode, stderr } = await result;
    expect(exitCode).to.equal(1);
    expect(stderr).to.include('Lost the lock "job"');
  });

  it("takes the command with it if it is killed just as the command starts", async () => {
    const script = `kill -s KILL $PPID; ${WRAPPER} sh -c 'sleep 15; echo survived'`;

    const { result } = lock("--", "sh", "-c", script);

    expect(await result).to.include({ exitCode: null, stdout: "" });
  });

  it("passes on variables that a shell would drop or overwrite", async () => {
    Object.assign(process.env, { "app.mode": "a b", line: "7" });
    const { result } = lock("--", "env");
    delete process.env["app.mode"];
    delete process.env.line;

    expect((await result).stdout.split("\n")).to.include.members(["app.mode=a b", "line=7"]);
  });

  it("takes the command with it if it is killed", async () => {
    // Signals are forwarded only once the command is being watched.
    const script = `trap "echo watched" INT; ${ENDLESS_SCRIPT}; wait`;
    const { child, result } = await startScript(script);
    child.kill("SIGINT");
    await once(child.stdout, "data");

    child.kill("SIGKILL");

    expect(await result).to.include({ exitCode: null });
  });
});
