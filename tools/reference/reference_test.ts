import { readFile } from "node:fs/promises";
import { expect } from "chai";
import { REFERENCE_PAGE_URL, renderReference } from "./reference.ts";

describe("reference.md", () => {
  it("is up to date", async () => {
    const committed = await readFile(REFERENCE_PAGE_URL, "utf8");
    const rendered = await renderReference();

    expect(committed).to.equal(rendered, "run `npx nx run reference:generate`");
  });
});
