// Highlights code blocks at build time. The result has only class names, which style.css colours,
// so it needs neither a script nor the inline styles that the content security policy forbids.
import highlighter from "highlight.js/lib/core";
import bash from "highlight.js/lib/languages/bash";
import go from "highlight.js/lib/languages/go";
import javascript from "highlight.js/lib/languages/javascript";
import json from "highlight.js/lib/languages/json";
import python from "highlight.js/lib/languages/python";
import typescript from "highlight.js/lib/languages/typescript";
import yaml from "highlight.js/lib/languages/yaml";
import { unescapeHtml } from "./html.ts";

const CODE_BLOCK_PATTERN = /<pre><code class="language-(\w+)">(.*?)<\/code><\/pre>/gs;
const LANGUAGES = { bash, go, javascript, json, python, typescript, yaml };

for (const [name, language] of Object.entries(LANGUAGES)) {
  highlighter.registerLanguage(name, language);
}

/** Highlights the code blocks in marked's output. Those in other languages are left unchanged. */
export function highlightCodeBlocks(html: string): string {
  return html.replace(CODE_BLOCK_PATTERN, (block, language: string, code: string) => {
    if (highlighter.getLanguage(language) === undefined) {
      return block;
    }

    const { value } = highlighter.highlight(unescapeHtml(code), { language });
    return `<pre><code class="hljs language-${language}">${value}</code></pre>`;
  });
}
