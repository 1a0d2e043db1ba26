import { Duplex } from "node:stream";
import { mock } from "node:test";
import { setImmediate, setTimeout } from "node:timers/promises";
import { performance } from "@dnd/async";
import { expect } from "chai";
import { Connection } from "./connection.ts";
import type { Keyspace } from "./host.ts";
import { Session } from "./session/session.ts";
import type { MemoryLease } from "./window.ts";

const MAX_VALUE_BYTES = 1024;

/** A connection whose reads finish, and whose memory runs out, when the test says so. */
class Fixture {
  readonly writes: string[] = [];
  /** For each key that has been read, a function that finishes the read. */
  readonly reads = new Map<string, () => void>();
  readonly socket = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _encoding, done) => {
      this.writes.push(chunk.toString());
      done();
    },
  });
  readonly connection: Connection;
  maxLeaseBytes = Infinity;
  needsPassword = false;

  constructor() {
    const unused = () => Promise.reject(new Error("The test does not write"));
    const keyspace: Keyspace = {
      maxKeyBytes: 100,
      maxValueBytes: MAX_VALUE_BYTES,
      transactionLimits: { maxKeys: 10, maxWrittenBytes: 100, maxLoadedBytes: 100 },
      now: () => 0,
      get: (key) =>
        new Promise((resolve) => {
          const name = key.replace("redis/0/", "");
          this.reads.set(name, () => resolve({ value: Buffer.from(name) }));
        }),
      put: unused,
      delete: unused,
      modify: unused,
      getAll: unused,
      modifyAll: unused,
      scan: unused,
      scanAll: () => expect.fail(),
      deletePrefix: unused,
      count: unused,
    };

    this.connection = new Connection(this.socket, {
      session: new Session({
        keyspace,
        version: "1.0.0",
        authenticate: () => (this.needsPassword ? undefined : { read: [""], write: [""] }),
        onCommand: () => undefined,
      }),
      maxValueBytes: MAX_VALUE_BYTES,
      budget: { lease: () => this.#lease() },
      onDrop: () => undefined,
    });
  }

  async send(input: string): Promise<void> {
    this.socket.push(input);
    await settle();
  }

  async finishRead(key: string): Promise<void> {
    this.reads.get(key)?.();
    await settle();
  }

  #lease(): MemoryLease {
    const lease = {
      bytes: 0,
      tryResize: (bytes: number): boolean => {
        const fits = bytes <= Math.max(lease.bytes, this.maxLeaseBytes);
        lease.bytes = fits ? bytes : lease.bytes;
        return fits;
      },
      forceResize: (bytes: number) => void (lease.bytes = bytes),
      release: () => undefined,
    };
    return lease;
  }
}

/** Nothing here waits for I/O or for a timer, so a few event-loop iterations finish all work. */
async function settle(): Promise<void> {
  for (let iteration = 0; iteration < 10; iteration++) {
    await setImmediate();
  }
}

describe("Connection", () => {
  let fixture: Fixture;

  beforeEach(() => {
    fixture = new Fixture();
  });
  afterEach(() => mock.reset());

  it("holds no more memory for unread replies than it has charged", async () => {
    const queued: Uint8Array[] = [];
    const write = fixture.socket.write.bind(fixture.socket);
    fixture.socket._write = () => undefined;
    fixture.socket.write = (chunk: Uint8Array) => queued.push(chunk) > 0 && write(chunk);

    for (const input of ["PING\r\n", "PING\r\n", "PING\r\nPING\r\n"]) {
      await fixture.send(input);
    }

    expect(queued.slice(1).map(({ buffer }) => buffer.byteLength)).to.deep.equal([7, 14]);
  });

  it("ends a long pipeline without a password", async () => {
    const flooded = new Fixture();
    flooded.needsPassword = true;

    await flooded.send("PING\r\n".repeat(10_000));
    for (let turn = 0; turn < 50; turn++) {
      await setImmediate();
    }

    expect(flooded.socket.writableEnded).to.equal(true);
  });

  it("closes an idle connection only if it holds memory", async () => {
    const stalled = new Fixture();
    stalled.connection.closeIfStalled();
    expect(stalled.socket.destroyed).to.equal(false);

    await stalled.send(`*2\r\n$4\r\nECHO\r\n$9000\r\n${"x".repeat(8000)}`);
    stalled.connection.closeIfStalled();

    expect(stalled.socket.destroyed).to.equal(true);
  });

  it("runs a pipeline concurrently, and writes its replies in order and together", async () => {
    await fixture.send("GET a\r\nGET b\r\n\r\nPING\r\n");

    await fixture.finishRead("b");
    expect(fixture.writes).to.deep.equal([]);

    await fixture.finishRead("a");
    expect(fixture.writes).to.deep.equal(["$1\r\na\r\n$1\r\nb\r\n+PONG\r\n"]);
  });

  it("stops reading while its window is full", async () => {
    await fixture.send(`GET a\r\n${"PING\r\n".repeat(500)}`);
    expect(fixture.socket.isPaused()).to.equal(true);

    await fixture.finishRead("a");
    expect(fixture.socket.isPaused()).to.equal(false);
    expect(fixture.writes.join("")).to.equal(`$1\r\na\r\n${"+PONG\r\n".repeat(500)}`);
  });

  it("does not date new input back to the start of a long backlog", async () => {
    await fixture.send(`PING\r\nGET a\r\n${"PING\r\n".repeat(500)}`);
    await fixture.send("PING\r\n".repeat(20_000));
    const now = performance.now() + 60_000;
    mock.method(performance, "now", () => now);
    const execute = mock.method(Session.prototype, "execute");

    await fixture.finishRead("a");

    expect(execute.mock.calls.at(-1)?.arguments[2]?.receivedAt).to.equal(now - 1_000);
  });

  it("lets the event loop turn between the chunks of a long request", async () => {
    await fixture.send("*100000\r\n");

    fixture.socket.push("$0\r\n\r\n".repeat(10_000));
    expect(fixture.socket.isPaused()).to.equal(true);

    await settle();
    expect(fixture.socket.isPaused()).to.equal(false);
  });

  it("closes once it has answered the commands in progress, and starts no others", async () => {
    await fixture.send("GET a\r\n");

    fixture.connection.close();
    await fixture.send("GET b\r\n");
    expect(fixture.socket.writableEnded).to.equal(false);

    await fixture.finishRead("a");
    expect(fixture.writes).to.deep.equal(["$1\r\na\r\n"]);
    expect(fixture.socket.writableEnded).to.equal(true);
    expect(fixture.reads).to.have.keys("a");
  });

  it("reports an unknown outcome for a command that it cannot wait for", async () => {
    await fixture.send("GET a\r\nPING\r\n");

    fixture.connection.interrupt();
    await settle();
    await fixture.finishRead("a");

    expect(fixture.writes.join("")).to.match(/^-ERR outcome unknown.*\r\n\+PONG\r\n$/);
  });

  it("refuses a large request for which there is no memory, and stays open", async () => {
    fixture.maxLeaseBytes = 10_000;

    await fixture.send("*2\r\n$4\r\nECHO\r\n$24000\r\n");
    for (let chunk = 0; chunk < 6; chunk++) {
      await fixture.send("x".repeat(4_000));
    }
    await fixture.send("\r\nPING\r\n");

    expect(fixture.writes.join("")).to.match(/^-OOM .*\r\n\+PONG\r\n$/);
  });

  it("closes instead of running a transaction without its MULTI", async () => {
    await fixture.send("*1\r\n$5\r\nMUL");
    fixture.maxLeaseBytes = 0;

    await fixture.send("TI\r\nPING\r\n");

    expect(fixture.writes.join("")).to.match(/^-OOM .*\r\n$/);
    expect(fixture.socket.writableEnded).to.equal(true);
  });

  it("closes if a read fails after the first byte of its reply has been sent", async () => {
    await fixture.send(`MGET${" a".repeat(100)}\r\n`);
    fixture.socket.push(null);
    for (let attempt = 0; attempt < 500 && fixture.writes.length === 0; attempt++) {
      await setTimeout(10);
    }

    fixture.connection.interrupt();
    await settle();

    expect(fixture.writes.join("")).to.equal("*");
    expect(fixture.socket.destroyed).to.equal(true);
  });
});
