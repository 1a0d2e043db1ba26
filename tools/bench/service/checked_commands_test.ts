import { rejects } from "node:assert/strict";
import { CheckedCommands, type Send } from "./checked_commands.ts";
import { createValue } from "./data_set.ts";

function replying(reply: unknown): Send {
  return async () => reply;
}

async function write(commands: CheckedCommands): Promise<unknown> {
  let written: unknown;
  await commands.set(async (_command, _key, value) => {
    written = value;
    return "OK";
  }, 1);
  return written;
}

describe("CheckedCommands", () => {
  it("rejects a missing, damaged or misplaced value", async () => {
    const commands = new CheckedCommands();
    await rejects(commands.get(replying(null), 1), /missing/);
    await rejects(commands.expire(replying(0), 1), /missing/);
    await rejects(commands.get(replying(createValue(1).fill(0, 500)), 1), /damaged/);
    await rejects(commands.get(replying(createValue(2)), 1), /another key/);
  });

  it("accepts either of two concurrent writes, but no earlier one", async () => {
    const commands = new CheckedCommands();
    const earlier = await write(commands);
    for (const value of await Promise.all([write(commands), write(commands)])) {
      await commands.get(replying(value), 1);
    }
    await rejects(commands.get(replying(earlier), 1), /stale/);
    await rejects(commands.get(replying(createValue(1)), 1), /stale/);
  });

  it("rejects a lost or repeated increment", async () => {
    const commands = new CheckedCommands();
    await Promise.all([commands.incr(replying(8), 1), commands.incr(replying(7), 1)]);
    await rejects(commands.incr(replying(8), 1), /lost/);
    await rejects(commands.incr(replying(11), 1), /repeated/);
  });
});
