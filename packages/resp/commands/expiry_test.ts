import { expect } from "chai";
import { connect, MemoryHost } from "../_test_host.ts";

describe("The renewal slack", () => {
  /** Returns the TTL in milliseconds after some commands on a key that had `ttlMs` left. */
  async function ttlAfter(commands: string[], ttlMs: number, slackMs?: number): Promise<number> {
    const host = new MemoryHost();
    host.renewalSlackMs = slackMs;
    const send = connect(host);
    await send(`SET a value PX ${ttlMs}`);

    expect((await send(...commands)).at(-1)).to.match(/:1$|value$/);
    return Number((await send("PTTL a"))[0]?.slice(1));
  }

  const cases: [commands: string[], ttlMs: number, expectedMs: number][] = [
    [["EXPIRE a 100"], 99_001, 99_001],
    [["PEXPIRE a 100000"], 99_001, 99_001],
    [["GETEX a EX 100"], 99_001, 99_001],
    [["GETEX a PX 100000"], 99_001, 99_001],
    [["EXPIRE a 100"], 99_000, 100_000],
    [["EXPIRE a 10"], 9_501, 9_501],
    [["EXPIRE a 10"], 9_500, 10_000],
    [["EXPIRE a 100"], 100_001, 100_000],
    [["EXPIRE a 0"], 1, -2],
    [["PERSIST a", "EXPIRE a 100"], 99_001, 100_000],
    [["GETEX a PERSIST"], 99_001, -1],
    [["EXPIRE a 100 GT"], 99_001, 100_000],
    [["EXPIRE a 100 XX"], 99_001, 100_000],
    [["EXPIREAT a 1100"], 99_001, 100_000],
    [["GETEX a EXAT 1100"], 99_001, 100_000],
    [["MULTI", "EXPIRE a 100", "EXEC"], 99_001, 100_000],
    [["EVAL return(redis.call('expire',KEYS[1],100)) 1 a"], 99_001, 100_000],
  ];
  for (const [commands, ttlMs, expectedMs] of cases) {
    it(`of 1 s takes ${ttlMs} ms to ${expectedMs} for ${commands.join("; ")}`, async () => {
      expect(await ttlAfter(commands, ttlMs, 1_000)).to.equal(expectedMs);
    });
  }

  it("is off by default", async () => {
    expect(await ttlAfter(["EXPIRE a 100"], 99_999)).to.equal(100_000);
  });
});
