import { expect } from "chai";
import { parsePage } from "./page.ts";

describe("parsePage", () => {
  it("takes the title from the first heading", () => {
    const page = parsePage("guide.md", "# Guide\n\n## Errors\n");

    expect(page.title).to.equal("Guide");
  });

  it("gives a heading the id that GitHub gives it", () => {
    const page = parsePage("guide.md", "## Conditional writes, and `touch`\n");

    expect(page.html).to.include('<h2 id="conditional-writes-and-touch">');
  });

  it("numbers repeated ids as GitHub does", () => {
    const page = parsePage("api.md", "### get()\n\n##### get()\n");

    expect(page.html).to.include('<h3 id="get">').and.to.include('<h5 id="get-1">');
  });

  it("extracts each section as plain text", () => {
    const page = parsePage("guide.md", "# Guide\n\n## Errors\n\nUse **`<code>`**.\n\n## Next\n");

    expect(page.sections[1]).to.deep.equal({
      href: "guide.md#errors",
      level: 2,
      title: "Errors",
      text: " Use <code>. ",
    });
  });
});
