import { once } from "node:events";
import net from "node:net";
import { setImmediate, setTimeout } from "node:timers/promises";
import { expect } from "chai";
import { MemoryHost } from "./_test_host.ts";
import { Connection } from "./connection.ts";
import { Session } from "./session/session.ts";

async function until(condition: () => boolean): Promise<void> {
  for (let attempt = 0; attempt < 2_000 && !condition(); attempt++) {
    await setTimeout(10);
  }
  expect(condition()).to.equal(true);
}

/** Sends chunks and closes. The store answers only once the server has noticed. */
async function sendAndClose(host: MemoryHost, ...chunks: string[]): Promise<void> {
  const server = net.createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const client = net.connect((server.address() as net.AddressInfo).port, "127.0.0.1").resume();
  const [socket] = (await once(server, "connection")) as [net.Socket];
  server.close();

  host.keyspace.intercept = () => until(() => socket.closed).then(() => setImmediate());
  const lease = { bytes: 0, tryResize: () => true, forceResize() {}, release() {} };
  const connection = new Connection(socket.unref(), {
    session: new Session(host),
    maxValueBytes: 2 ** 20,
    budget: { lease: () => lease },
    onDrop: () => undefined,
  });

  for (const chunk of chunks) {
    client.write(chunk);
    await until(() => socket.bytesRead === client.bytesWritten);
  }
  // Closing with unread replies would send a reset instead of a FIN.
  await until(() => host.keyspace.operations.length > 0);
  await setImmediate();
  await until(() => client.bytesRead === socket.bytesWritten);
  client.destroy();
  await connection.closed;
}

describe("An orderly close during a long read", () => {
  it("runs the writes of the rest of the pipeline, but not its reads", async () => {
    const host = new MemoryHost();

    await sendAndClose(host, `KEYS *\n${"INCR a\nKEYS *\n".repeat(100)}`, "INCR a\n");

    expect(String(host.keyspace.values.get("redis/0/a")?.value)).to.equal("101");
    expect(host.keyspace.operations.filter((each) => each.startsWith("scan"))).to.have.length(1);
  });

  it("runs all scripts of a later transaction", async () => {
    const host = new MemoryHost();
    const keys = Array.from({ length: 40 }, (_, index) => `key${index}`);
    const script = "for i = 1, 500000 do end redis.call('set', KEYS[1], 1)";
    const commands = keys.map((key) => `EVAL "${script}" 1 ${key}\n`);

    await sendAndClose(host, `KEYS *\nMULTI\n${commands.join("")}EXEC\n`);

    expect(host.keyspace.values).to.include.keys(keys.map((key) => `redis/0/${key}`));
  });

  for (const read of ["KEYS *", "EVAL return 0", "SCRIPT EXISTS a b"]) {
    it(`stops ${read} in a transaction whose script writes`, async () => {
      const host = new MemoryHost();

      await sendAndClose(host, `MULTI\nEVAL "redis.call('incr', KEYS[1])" 1 a\n${read}\nEXEC\n`);

      expect(host.keyspace.values).to.include.keys("redis/0/a");
      expect(String(host.reports.at(-1)?.failure)).to.include("disconnected");
    });
  }
});
