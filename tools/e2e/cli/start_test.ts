import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cp, readdir, rm, stat, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { DND_BIN, eventually, type NodeProcess, runDnd } from "@dnd/harness";
import { expect } from "chai";
import { temporaryPath, useNodeProcesses } from "../support/fixtures.ts";
import { requirePrograms, skip } from "../support/prerequisites.ts";

const FREE_PORTS = ["--port", "0", "--server-port", "0"];

describe("dnd start and dnd join", function () {
  const { define } = useNodeProcesses(this);
  const pemFile = temporaryPath();

  after(() => rm(pemFile, { force: true }));

  /** Runs `dnd join` on a stopped node's data, for a start that is expected to fail. */
  function runJoin({ dataDir }: NodeProcess, seed: NodeProcess) {
    return runDnd("join", seed.gossipAddress, "--data-dir", dataDir, ...FREE_PORTS);
  }

  describe("on SIGHUP", () => {
    const tokenFile = temporaryPath();
    const node = define("reloading", { flags: ["--token-file", tokenFile] });

    after(() => rm(tokenFile, { force: true }));

    it("logs once why it cannot load a file, without a stack trace", async () => {
      await writeFile(tokenFile, "admin first-token");
      await node.start();

      await writeFile(tokenFile, "nonsense");
      process.kill(node.pid, "SIGHUP");

      await eventually(() => expect(node.log.join()).to.include(tokenFile));
      expect(node.log.join().match(/line 1 is invalid/g)).to.have.lengthOf(1);
      expect(node.log.join()).to.include("<role> <token>");
    });
  });

  describe("with a seed that has data", () => {
    const seed = define("seed");
    const joiner = define("joiner");
    const rejoining = define("joiner", { flags: ["--rejoin"] });

    before(async () => {
      await seed.start();
      await seed.client.put("user/1", { name: "Jack" });
      await joiner.start([seed]);
      await joiner.client.ready();
    });

    it("joins the cluster and receives the data", async () => {
      const url = ["--url", joiner.url];

      const status = await runDnd("status", "--ready", ...url);
      expect(status).to.deep.equal({ exitCode: 0, stdout: "", stderr: "" });

      const members = await runDnd("members", "--json", ...url);
      expect(members.stdout).to.match(/"state":"alive".*"state":"alive"/);

      const explanation = await runDnd("explain", "user/1", ...url);
      expect(explanation.stdout).to.match(/same version/);
    });

    describe("after dnd leave", () => {
      before(async () => {
        await joiner.client.put("user/2", { name: "Jill" });
        expect(await runDnd("leave", "--url", joiner.url)).to.include({ exitCode: 0 });
        expect(await joiner.exited()).to.equal(0);
      });

      it("has handed off its data", async () => {
        expect(await seed.client.get("user/2")).to.deep.equal({ name: "Jill" });
      });

      it("refuses the data directory with 2, until it is given --rejoin", async () => {
        const filesAfterLeave = await modificationTimes(joiner.dataDir);

        const { exitCode, stderr } = await runJoin(joiner, seed);

        expect(exitCode).to.equal(2);
        expect(stderr).to.include("--rejoin");
        expect(await modificationTimes(joiner.dataDir)).to.deep.equal(filesAfterLeave);

        await rejoining.start([seed]);
        await eventually(async () => {
          const { members } = await seed.client.cluster();
          expect(members.map(({ id }) => id)).to.include(joiner.id);
        });
        await rejoining.stop();
        await joiner.start([seed]);
        expect(joiner.id).to.equal(rejoining.id);
      });
    });
  });

  it("exits with 0 on SIGTERM and restarts with the same id and data", async () => {
    const node = define("restarted");
    await node.start();
    await node.client.put("a", 1);
    const { id } = node;

    expect(await node.stop()).to.equal(0);

    await node.start();
    expect(node.id).to.equal(id);
    expect(await node.client.get("a")).to.equal(1);
  });

  it("ignores the signals of log rotation without opening the inspector, and stops on SIGQUIT", async () => {
    const node = define("signalled");
    await node.start();

    for (const signal of ["SIGUSR1", "SIGUSR2", "SIGHUP", "SIGPIPE"]) {
      process.kill(node.pid, signal);
      await node.client.put("signal", signal);
    }
    process.kill(node.pid, "SIGQUIT");

    expect(await node.exited()).to.equal(0);
    expect(node.log.join()).not.to.match(/debugger|inspector/i);
  });

  it("keeps its files and an export from other users", async () => {
    const node = define("private");
    await node.start();
    await node.client.put("a", 1);
    await runDnd("export", join(node.dataDir, "backup.ndjson"), "--url", node.url);
    await node.stop();

    const names = await readdir(node.dataDir, { recursive: true });
    expect(names).to.include("backup.ndjson");
    for (const name of [".", ...names]) {
      expect((await stat(join(node.dataDir, name))).mode & 0o077, name).to.equal(0);
    }
  });

  it("exits with 0 on SIGTERM although a client never starts its TLS handshake", async function () {
    requirePrograms(this, ["openssl"]);
    const node = define("tls", { flags: [`--tls-cert=${pemFile}`, `--tls-key=${pemFile}`] });
    const request = "req -x509 -newkey ed25519 -nodes -subj /CN=localhost".split(" ");
    execFileSync("openssl", [...request, "-keyout", pemFile, "-out", pemFile], { stdio: "pipe" });
    await node.start();

    // The node resets the connection.
    const silentClient = connect(node.httpPort, node.host.address).on("error", () => {});
    await once(silentClient.resume(), "connect");

    expect(await node.stop()).to.equal(0);
  });

  describe("beside a running node", () => {
    const running = define("running");
    const copy = define("copy");

    before(async () => {
      await running.start();
      await running.stop();
      await cp(running.dataDir, copy.dataDir, { recursive: true });

      // At a new address, the copy can notice the original only after it has joined.
      running.peerPort = 0;
      await running.start();
    });

    it("exits with 1 if it is given the same data directory", async () => {
      const { exitCode, stderr } = await runJoin(running, running);

      expect(exitCode).to.equal(1);
      expect(stderr).to.match(/^dnd: [^\n]+\n$/);
    });

    it("exits with 1 if it is given the same HTTP port", async () => {
      const address = [`--address=${running.host.address}`, `--server-port=${running.httpPort}`];

      const { exitCode, stderr } = await runDnd("start", "--ephemeral", "--port=0", ...address);

      expect(exitCode).to.equal(1);
      expect(stderr).to.match(/^dnd: [^\n]*in use/);
    });

    for (const address of ["192.0.2.1", "0.0.0.0"]) {
      it(`exits with 1 if the machine has no address yet for ${address}`, function () {
        if (spawnSync("unshare", ["--net", "ip", "link"]).status !== 0) {
          skip(this, "this test needs a network namespace");
        }
        const start = [DND_BIN, "start", "--ephemeral", "--insecure", `--address=${address}`];
        const shell = ["sh", "-c", 'ip link set lo up && exec "$@"', "sh", process.execPath];

        const { status, stderr } = spawnSync("unshare", ["--net", ...shell, ...start], {
          timeout: 30_000,
        });

        expect(status, String(stderr)).to.equal(1);
        expect(String(stderr)).to.include(address);
      });
    }

    it("exits with 2 if its data directory is a file", async () => {
      const flags = [...FREE_PORTS, `--data-dir=${DND_BIN}`];

      expect(await runDnd("start", ...flags)).to.include({ exitCode: 2 });
    });

    it("exits with 2 if it is ephemeral, and joins a node with a data directory", async () => {
      const flags = ["--ephemeral", "--port=0", "--server-port=0"];

      const { exitCode, stderr } = await runDnd("join", running.gossipAddress, ...flags);

      expect(exitCode).to.equal(2);
      expect(stderr).to.match(/^dnd: .*--data-dir.*@dnd\/client/m);
    });

    it("prints its ready line, and exits with 2 if it is given a copy of the data", async () => {
      const { exitCode, stdout, stderr } = await runJoin(copy, running);

      expect(exitCode).to.equal(2);
      expect(stdout).to.match(/^dnd ready node=\w{32} gossip=\S+ http=\S+ web=\S+\n$/);
      expect(stderr).to.match(/^dnd: .* id.*cop(y|ied).*delete node\.json/im);
    });
  });
});

async function modificationTimes(directory: string): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for (const name of [".", ...(await readdir(directory, { recursive: true }))]) {
    times.set(name, (await stat(join(directory, name))).mtimeMs);
  }
  return times;
}
