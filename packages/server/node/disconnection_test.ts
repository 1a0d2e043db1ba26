import { mock } from "node:test";
import { setTimeout } from "node:timers/promises";
import { type ClientRequest, RequestCoordinator } from "@dnd/replication";
import { expect } from "chai";
import { eventually, generateKeys, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { httpAddressOf, openSocket } from "../http/_test_utils.ts";
import { encode, useRedisNodes } from "../redis/_test_utils.ts";

describe("A request whose client disconnects", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const start = useRedisNodes();
  let readCount: number;
  let hasMorePages: boolean;

  // The store is slow, and has no last page until the test says so.
  beforeEach(() => {
    readCount = 0;
    hasMorePages = true;
    const results = {
      scan: () => ({ keys: [], next: hasMorePages ? 1 : undefined }),
      list: () => ({ entries: [], nextCursor: hasMorePages ? "a" : undefined }),
    };
    for (const method of ["scan", "list"] as const) {
      mock.method(RequestCoordinator.prototype, method, () => {
        readCount++;
        return setTimeout(20, results[method]());
      });
    }
    const readKeys = async (_keys: unknown, { request }: { request: ClientRequest }) => {
      while (true) {
        readCount++;
        await setTimeout(20, undefined, { signal: request.signal });
      }
    };
    mock.method(RequestCoordinator.prototype, "readKeys", readKeys);
  });
  afterEach(() => mock.reset());

  function waitForReads(count: number): Promise<unknown> {
    return eventually(async () => expect(readCount).to.be.at.least(count));
  }

  const keys = generateKeys(5_000);
  const reads = {
    KEYS: "KEYS *\r\n",
    "a full window": "KEYS *\r\n".repeat(1_000),
    "a transaction": "MULTI\r\nKEYS *\r\nEXEC\r\nQUIT\r\n",
    MGET: encode("MGET", ...keys),
    "a list": "GET /kv?timeout=1h HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "an export": "GET /export HTTP/1.1\r\nHost: localhost\r\n\r\n",
  };
  for (const [name, request] of Object.entries(reads)) {
    for (const disconnect of ["destroy", "resetAndDestroy"] as const) {
      it(`stops reading for ${name} after ${disconnect}()`, async () => {
        const { node, address } = await start({ http: {} });
        const socket = openSocket(request.includes("HTTP") ? httpAddressOf(node) : address);
        socket.resume().write(request);
        await waitForReads(1);

        socket[disconnect]();

        await eventually(async () => {
          const before = readCount;
          await setTimeout(50);
          await setTimeout(50);
          expect(readCount).to.equal(before);
        });
        expect(readCount).to.be.below(keys.length);
      });
    }
  }

  it("is answered if a Redis client has only finished sending", async () => {
    const client = (await start()).connect();

    client.socket.end("KEYS *\r\nPING\r\n");
    await eventually(async () => expect(client.socket.bytesRead).to.equal(1));
    hasMorePages = false;

    expect(await client.readAll()).to.deep.equal(["*0", "+PONG"]);
  });

  it("goes on if it is a flush", async () => {
    const { socket } = (await start()).connect();
    socket.write("FLUSHDB\r\n");
    await waitForReads(1);

    socket.resetAndDestroy();

    await waitForReads(readCount + 10);
  });
});
