import { readFile } from "node:fs/promises";
import { expect } from "chai";
import { REDIS_PAGE_URL, renderRedisPage } from "./redis_reference.ts";

describe("redis.md", () => {
  it("lists the supported commands", async () => {
    const committed = await readFile(REDIS_PAGE_URL, "utf8");

    expect(committed).to.equal(await renderRedisPage(), "run `npx nx run reference:generate`");
  });
});
