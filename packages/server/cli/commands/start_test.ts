import { once } from "node:events";
import { cp, readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { type Client, createClient } from "@dnd/client";
import { expect } from "chai";
import { eventually } from "../../_test_utils.ts";
import { openSocket, testdataPath } from "../../http/_test_utils.ts";
import { type DndProcess, runDnd, spawnDnd, useTemporaryDirectory } from "../_test_utils.ts";

const FREE_PORTS = ["--port", "0", "--server-port", "0"];
const READY_LINE = /^dnd ready node=(\w{32}) gossip=(\S+) http=(\S+) web=\S+\n$/;

interface RunningNode extends DndProcess {
  id: string;
  gossipAddress: string;
  httpAddress: string;
  client: Client;
}

describe("dnd start and dnd join", () => {
  const directory = useTemporaryDirectory();
  const processes: DndProcess[] = [];

  afterEach(async () => {
    for (const { child, result } of processes.splice(0)) {
      child.kill("SIGTERM");
      await result;
    }
  });

  /** Starts a node on free ports, and waits for its ready line. */
  async function startNode(...args: string[]): Promise<RunningNode> {
    const spawned = spawnDnd(...args, ...FREE_PORTS, "--log-level", "error");
    processes.push(spawned);

    const [line] = (await once(spawned.child.stdout, "data")) as [string];
    expect(line).to.match(READY_LINE);

    const [, id = "", gossipAddress = "", httpAddress = ""] = READY_LINE.exec(line) ?? [];
    const client = createClient({ urls: [`http://${httpAddress}`] });
    return { ...spawned, id, gossipAddress, httpAddress, client };
  }

  /** Starts a seed that stores `user/1`, and a second node that joins it. */
  async function startTwoNodes(): Promise<{ seed: RunningNode; joiner: RunningNode }> {
    const seed = await startNode("--ephemeral");
    await seed.client.put("user/1", { name: "Jack" });

    const joiner = await startNode("join", seed.gossipAddress, "--ephemeral");
    await joiner.client.ready();
    return { seed, joiner };
  }

  async function stopNode({ child, result }: RunningNode): Promise<number | null> {
    child.kill("SIGTERM");
    return (await result).exitCode;
  }

  it("joins a cluster through a seed and receives its data", async () => {
    const { joiner } = await startTwoNodes();
    const url = ["--url", joiner.httpAddress];

    const status = await runDnd("status", "--ready", ...url);
    expect(status).to.deep.equal({ exitCode: 0, stdout: "", stderr: "" });

    const members = await runDnd("members", "--json", ...url);
    expect(members.stdout).to.match(/"state":"alive".*"state":"alive"/);

    const explanation = await runDnd("explain", "user/1", ...url);
    expect(explanation.stdout).to.match(/same version/);
    expect(await joiner.client.get("user/1")).to.deep.equal({ name: "Jack" });
  });

  it("hands off its data and exits with 0 after dnd leave", async () => {
    const { seed, joiner } = await startTwoNodes();
    await joiner.client.put("user/2", { name: "Jill" });

    expect(await runDnd("leave", "--url", joiner.httpAddress)).to.include({ exitCode: 0 });

    expect(await joiner.result).to.include({ exitCode: 0 });
    expect(await seed.client.get("user/2")).to.deep.equal({ name: "Jill" });
  });

  it("refuses a decommissioned data directory with 2, until it is given --rejoin", async () => {
    const seed = await startNode("--ephemeral");
    const dataDir = join(directory(), "decommissioned");
    const args = ["join", seed.gossipAddress, "--data-dir", dataDir];
    const original = await startNode(...args);
    await original.client.ready();
    await original.client.leave();
    await original.result;
    const filesAfterLeave = await modificationTimes(dataDir);

    const { exitCode, stderr } = await runDnd(...args, ...FREE_PORTS);

    expect(exitCode).to.equal(2);
    expect(stderr).to.include("--rejoin");
    expect(await modificationTimes(dataDir)).to.deep.equal(filesAfterLeave);

    const rejoined = await startNode(...args, "--rejoin");
    await eventually(async () => {
      const { members } = await seed.client.cluster();
      expect(members.map(({ id }) => id)).to.include(original.id);
    });
    await stopNode(rejoined);
    expect(await startNode(...args)).to.include({ id: original.id });
  });

  it("exits with 0 on SIGTERM and restarts with the same id and data", async () => {
    const dataDir = join(directory(), "restarted");
    const original = await startNode("--data-dir", dataDir);
    await original.client.put("a", 1);

    expect(await stopNode(original)).to.equal(0);

    const restarted = await startNode("--data-dir", dataDir);
    expect(restarted.id).to.equal(original.id);
    expect(await restarted.client.get("a")).to.equal(1);
  });

  it("exits with 0 on SIGTERM although a client never starts its TLS handshake", async () => {
    const tls = ["--tls-cert", testdataPath("cert.pem"), "--tls-key", testdataPath("key.pem")];
    const node = await startNode("--ephemeral", ...tls);
    // The node resets the connection.
    const silentClient = openSocket(node.httpAddress).on("error", () => {});
    await once(silentClient.resume(), "connect");

    expect(await stopNode(node)).to.equal(0);
  });

  it("exits with 2 if another node uses the data directory", async () => {
    const dataDir = join(directory(), "shared");
    await startNode("--data-dir", dataDir);

    const { exitCode, stderr } = await runDnd("start", "--data-dir", dataDir, ...FREE_PORTS);

    expect(exitCode).to.equal(2);
    expect(stderr).to.match(/^dnd: [^\n]+\n$/);
  });

  it("exits with 2 if the HTTP port is in use", async () => {
    const { httpAddress } = await startNode("--ephemeral");
    const ports = ["--port", "0", "--server-port", new URL(`http://${httpAddress}`).port];

    const { exitCode, stderr } = await runDnd("start", "--ephemeral", ...ports);

    expect(exitCode).to.equal(2);
    expect(stderr).to.match(/^dnd: [^\n]*in use/);
  });

  it("exits with 2 if its data directory is a copy of a running node's", async () => {
    const originalDir = join(directory(), "original");
    const copyDir = join(directory(), "copy");
    await stopNode(await startNode("--data-dir", originalDir));
    await cp(originalDir, copyDir, { recursive: true });
    const original = await startNode("--data-dir", originalDir);

    const copy = await runDnd("join", original.gossipAddress, "--data-dir", copyDir, ...FREE_PORTS);

    expect(copy.exitCode).to.equal(2);
    expect(copy.stdout).to.match(READY_LINE);
    expect(copy.stderr).to.match(/^dnd: .* id.*cop(y|ied).*delete node\.json/im);
  });
});

async function modificationTimes(directory: string): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for (const name of [".", ...(await readdir(directory, { recursive: true }))]) {
    times.set(name, (await stat(join(directory, name))).mtimeMs);
  }
  return times;
}
