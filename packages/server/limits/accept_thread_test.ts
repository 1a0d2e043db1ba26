import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import process from "node:process";
import { setImmediate } from "node:timers/promises";
import { expect } from "chai";
import { type Listener, listenOnThread } from "./accept_thread.ts";

const OPTIONS = { port: 0, host: "127.0.0.1", backlog: 511, drainMs: 1_000 };

describe("listenOnThread", () => {
  let server: Server;
  let listener: Listener;
  let sockets: Socket[];

  async function start(maxConnections = 1_000): Promise<void> {
    sockets = [];
    server = createServer((socket) => sockets.push(socket.on("error", () => {})));
    server.maxConnections = maxConnections;
    listener = await listenOnThread(server, OPTIONS);
  }

  /** Blocks this thread while another process opens connections. */
  function connectWhileBlocked(count: number): void {
    const script = `
      const { once } = require("node:events");
      const open = () => once(require("node:net").connect(${listener.address.port}, "127.0.0.1"), "connect");
      Promise.all(Array.from({ length: ${count} }, open)).then(() => process.exit());`;
    expect(spawnSync(process.execPath, ["-e", script]).status).to.equal(0);
  }

  afterEach(async () => {
    server.on("connection", (socket) => socket.destroy());
    sockets.forEach((socket) => socket.destroy());
    await listener.close();
  });

  it("hands a busy thread many connections in one iteration", async () => {
    await start();
    connectWhileBlocked(100);

    const countsByIteration = new Set<number>();
    while (sockets.length < 100) {
      await setImmediate();
      countsByIteration.add(sockets.length);
    }
    expect(countsByIteration.size).to.be.below(50);
  });

  it("drops the connections beyond the limit, even while this thread is blocked", async () => {
    await start(3);
    let dropCount = 0;
    server.on("drop", () => dropCount++);

    connectWhileBlocked(10);
    while (sockets.length + dropCount < 10) {
      await setImmediate();
    }

    expect(sockets).to.have.length(3);
  });

  it("reports that it has no file descriptor left, and can still close", async () => {
    await start();
    const script = `
      import { once } from "node:events";
      import { closeSync, openSync } from "node:fs";
      import { connect, createServer } from "node:net";
      import { listenOnThread } from "${import.meta.resolve("./accept_thread.ts")}";
      const server = Object.assign(createServer(), { maxConnections: 10 });
      const { address, close } = await listenOnThread(server, ${JSON.stringify(OPTIONS)});
      const files = [];
      try { for (;;) files.push(openSync("/dev/null")); } catch {}
      // One is for the client, and one for the accepted socket.
      files.splice(-2).forEach((file) => closeSync(file));
      const client = connect(address.port, "127.0.0.1").resume();
      const [[error]] = await Promise.all([once(server, "error"), once(client, "close")]);
      await close();
      files.forEach((file) => closeSync(file));
      console.log(error.code);`;
    const command = 'ulimit -n 128 && exec "$0" --input-type=module -e "$1"';

    const { stdout } = spawnSync("sh", ["-c", command, process.execPath, script], {
      timeout: 30_000,
    });

    expect(String(stdout)).to.equal("EMFILE\n");
  });

  it("rejects with the system's error if the port is in use", async () => {
    await start();

    const second = listenOnThread(createServer(), { ...OPTIONS, port: listener.address.port });

    expect(await second.catch((error: unknown) => error)).to.include({ code: "EADDRINUSE" });
  });

  it("closes only after its connections have, and frees the port", async () => {
    await start();
    const client = connect(listener.address.port, "127.0.0.1");
    const [socket] = (await once(server, "connection")) as [Socket];
    const closed = listener.close().then(() => socket.closed);

    client.end();
    socket.resume();

    expect(await closed).to.equal(true);
    listener = await listenOnThread(server, { ...OPTIONS, port: listener.address.port });
  });
});
