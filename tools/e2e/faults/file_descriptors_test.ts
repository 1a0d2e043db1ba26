import { execFileSync } from "node:child_process";
import { connect, type Socket } from "node:net";
import { devNull } from "node:os";
import { waitUntil } from "@dnd/harness";
import { useNodeProcesses } from "../support/fixtures.ts";
import { requirePrograms } from "../support/prerequisites.ts";

describe("A node that runs out of file descriptors", function () {
  const { define } = useNodeProcesses(this);
  const node = define("node", { flags: ["--log-level=info"], logFile: devNull });
  const sockets: Socket[] = [];

  after(() => sockets.forEach((socket) => socket.destroy()));

  it("logs the cause, and survives connections to both ports", async function () {
    requirePrograms(this, ["prlimit"]);
    await node.start();
    execFileSync("prlimit", [`--pid=${node.pid}`, "--nofile=128"]);

    // A descriptor can become free at any time, so each attempt opens more connections.
    await waitUntil("the cause is logged", () => {
      for (const port of [node.peerPort, node.httpPort]) {
        for (let count = 0; count < 20; count++) {
          // The node resets the connections that it cannot accept.
          sockets.push(connect(port, node.host.address).on("error", () => {}));
        }
      }
      return node.log.some((line) => /ulimit -n.*EMFILE/.test(line));
    });
    node.assertRunning();
  });
});
