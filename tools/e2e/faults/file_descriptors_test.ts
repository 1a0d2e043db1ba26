import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { DND_BIN, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { requirePrograms } from "../support/prerequisites.ts";

describe("a node that runs out of file descriptors", () => {
  const sockets: Socket[] = [];
  let node: ChildProcess | undefined;

  after(async () => {
    sockets.forEach((socket) => socket.destroy());
    node?.kill("SIGKILL");
  });

  it("logs the cause, and survives connections to both ports", async function () {
    requirePrograms(this, ["prlimit"]);
    const child = spawn(DND_BIN, ["start", "--ephemeral", "--port=0", "--server-port=0"]);
    node = child;
    let log = "";
    child.stderr.on("data", (chunk: string) => (log += chunk));
    const [readyLine] = (await once(child.stdout.setEncoding("utf8"), "data")) as [string];
    execFileSync("prlimit", [`--pid=${child.pid}`, "--nofile=128"]);

    for (const [, port] of readyLine.matchAll(/(?:gossip|http)=\S+:(\d+)/g)) {
      for (let count = 0; count < 200; count++) {
        // The node resets the connections that it cannot accept.
        sockets.push(connect(Number(port), "127.0.0.1").on("error", () => {}));
      }
    }

    await waitUntil("the cause is logged", () => /ulimit -n.*EMFILE/.test(log));
    expect(child.exitCode).to.equal(null);
  });
});
