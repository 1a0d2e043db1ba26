// redis-py wraps every pipeline in MULTI, so blocks can be as large as a bulk load.
import { setTimeout } from "node:timers/promises";
import { eventually, startCluster, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { elementsOf, RawConnection, textOf } from "./_test_connection.ts";

const KEYS = Array.from({ length: 10_000 }, (_, index) => `key${index}`);
const [FIRST, LAST] = [KEYS[0] as string, KEYS.at(-1) as string];
const PAUSE_MS = 20;

describe("A block of 10,000 keys @slow", function () {
  const { define } = useNodeProcesses(this);
  const [a, b, c] = [
    define("a", { redis: true, execArgv: [] }),
    define("b", { redis: true, execArgv: [] }),
    define("c", { redis: true, execArgv: [] }),
  ];
  this.timeout(2 * TEST_TIMEOUT_MS);

  it("is applied whole, while other nodes read its keys and update one of them", async () => {
    await startCluster([a, b, c]);
    using writer = await RawConnection.open(a);
    using reader = await RawConnection.open(b);
    using rival = await RawConnection.open(c);
    let isRunning = true;
    const repeat = async (step: () => Promise<unknown>) => {
      while (isRunning) {
        await Promise.all([step(), setTimeout(PAUSE_MS)]);
      }
    };

    // On a busy machine, the other commands may time out while the keys are locked.
    const seen = new Set<string>();
    const traffic = Promise.all([
      repeat(() => rival.send("INCR", "count")),
      repeat(async () => {
        const { type, value } = await reader.send("MGET", FIRST, LAST);
        seen.add(type === "*" ? JSON.stringify(value) : "failed");
      }),
    ]);
    const block = [["MULTI"], ...KEYS.map((key) => ["SET", key, "1"]), ["INCR", "count"], ["EXEC"]];
    const replies = await writer.pipeline(block).finally(() => (isRunning = false));
    await traffic;

    expect(elementsOf(replies.at(-1))).to.have.length(KEYS.length + 1);
    expect([...seen].filter((each) => each.includes("null") && each.includes('"1"'))).to.deep.equal(
      [],
    );
    await eventually(async () => {
      expect(textOf(await reader.send("EXISTS", ...KEYS))).to.equal(String(KEYS.length));
    });
  });
});
