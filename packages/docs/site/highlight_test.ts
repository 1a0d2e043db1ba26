import { expect } from "chai";
import { highlightCodeBlocks } from "./highlight.ts";
import { parsePage } from "./page.ts";

function render(language: string, code: string): string {
  const fence = "```";
  return highlightCodeBlocks(parsePage("a.md", `${fence}${language}\n${code}\n${fence}`).html);
}

describe("highlightCodeBlocks", () => {
  it("marks tokens with classes, and not with inline styles", () => {
    const html = render("ts", "const answer = 42;");

    expect(html).to.include('<span class="hljs-keyword">const</span>').and.not.to.include("style=");
  });

  it("escapes the code exactly once", () => {
    expect(render("sh", "echo '<script>&lt;'")).to.include("&lt;script&gt;&amp;lt;");
  });

  it("leaves a block in an unknown language unchanged", () => {
    expect(render("text", "a < b")).to.include('<code class="language-text">a &lt; b');
  });
});
