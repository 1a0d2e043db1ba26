import { expect } from "chai";
import { eventually, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { BUDGET_LIMITS } from "../limits/byte_budget.ts";
import { encode, MIB, type RedisFixture, useRedisNodes } from "./_test_utils.ts";

const LARGE = "x".repeat(MIB);
const BUFFERED = "dnd_http_buffered_bytes";
const DROPPED = 'dnd_redis_disconnections_total{reason="memory"}';

describe("The memory of Redis clients", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const start = useRedisNodes();
  let fixture: RedisFixture;

  beforeEach(async () => {
    fixture = await start();
  });

  function waitForBuffered(min: number, max: number): Promise<unknown> {
    return eventually(async () => expect(await fixture.metric(BUFFERED)).to.be.within(min, max));
  }

  it("refuses a value that is too large, with its transaction, and keeps the connection", async () => {
    const client = fixture.connect();

    expect(await client.call("SET", "a", `${LARGE}x`)).to.match(/^-ERR string exceeds/);
    await client.call("MULTI");
    await client.call("SET", "a", "1");
    expect(await client.call("SET", "b", `${LARGE}x`)).to.match(/^-ERR string exceeds/);

    expect(await client.call("EXEC")).to.match(/^-EXECABORT/);
    expect(await client.call("GET", "a")).to.equal("$-1");
  });

  const holders = {
    "an incomplete request": encode("SET", "a", LARGE).slice(0, -2),
    "an open transaction": encode("MULTI") + encode("SET", "a", LARGE),
    "unread replies": encode("SET", "a", LARGE) + encode("GET", "a").repeat(500),
  };
  for (const [name, input] of Object.entries(holders)) {
    it(`is charged for ${name} until the connection closes`, async () => {
      const client = fixture.connect();

      await client.write(input);
      await waitForBuffered(MIB, 8 * MIB);

      client.socket.destroy();
      await waitForBuffered(0, 0);
    });
  }

  it("serves a pipeline whose replies exceed the budget, even after small ones @slow", async () => {
    const client = fixture.connect();
    await client.call("SET", "large", LARGE);

    await client.write(encode("GET", "absent").repeat(100) + encode("GET", "large").repeat(300));

    for (let index = 0; index < 400; index++) {
      expect(await client.read()).to.have.length(index < 100 ? "$-1".length : MIB);
    }
    await waitForBuffered(0, 0);
  });

  it("serves a client that writes a whole pipeline before it reads @slow", async () => {
    const client = fixture.connect();
    const message = "x".repeat(1_000);

    await client.write(encode("ECHO", message).repeat(40_000));
    client.socket.end();

    expect((await client.readAll()).filter((reply) => reply === message)).to.have.length(40_000);
  });

  it("ends a connection that keeps writing and never reads @slow", async () => {
    const client = fixture.connect();

    for (let index = 0; index < 200; index++) {
      await client.write(encode("ECHO", LARGE));
      expect(await fixture.metric(BUFFERED)).to.be.below(BUDGET_LIMITS.totalBytes);
    }

    expect((await client.readAll()).at(-1)).to.match(/^-OOM/);
    expect(await fixture.metric(DROPPED)).to.equal(1);
  });

  it("ends a transaction that outgrows the budget without applying it @slow", async () => {
    const client = fixture.connect();

    client.socket.end(`MULTI\r\n${encode("SET", "a", LARGE).repeat(150)}EXEC\r\n`);

    expect((await client.readAll()).at(-1)).to.match(/^-(EXECABORT|OOM)/);
    expect(await fixture.connect().call("GET", "a")).to.equal("$-1");
  });

  it("leaves room for small commands while large ones stall @slow", async () => {
    const idle = fixture.connect();
    await idle.call("PING");

    const incomplete = encode("SET", "a", LARGE).slice(0, -2);
    await Promise.all(Array.from({ length: 150 }, () => fixture.connect().write(incomplete)));

    expect(await fixture.metric(BUFFERED)).to.be.below(BUDGET_LIMITS.totalBytes);
    expect(await idle.call("PING")).to.equal("+PONG");
  });
});
