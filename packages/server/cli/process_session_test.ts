import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { expect } from "chai";
import { ProcessSession } from "./process_session.ts";

describe("ProcessSession", () => {
  it("runs a program whose path looks like an assignment", async () => {
    const directory = await mkdtemp(join(tmpdir(), "dnd-date=1-"));
    try {
      const program = join(directory, "job");
      await symlink(process.execPath, program);
      const argv = [program, "-e", "process.exit(Number(process.env['exit.code']))"];

      using session = await ProcessSession.start(argv, { "exit.code": "7" });

      expect(await session.exited).to.equal(7);
    } finally {
      await rm(directory, { recursive: true });
    }
  });
});
