import { readFileSync } from "node:fs";
import { renderLayout } from "./layout.ts";
import { type Page, parsePage } from "./page.ts";
import type { SearchEntry } from "./search.ts";

/** The pages, in the order of the navigation. */
const PAGE_NAMES = [
  "getting_started.md",
  "installation.md",
  "guide.md",
  "operations.md",
  "runbook.md",
  "guarantees.md",
  "how_it_works.md",
  "comparison.md",
  "benchmarks.md",
  "reference.md",
];

/** A file of the documentation site. */
export interface DocsFile {
  /** The format of `body`, as a file extension. A Markdown page is rendered to `html`. */
  type: "html" | "css" | "js" | "json" | "svg";
  body: string;
}

let cachedSite: Map<string, DocsFile> | undefined;

/**
 * Returns a rendered page or an asset. All links between the files are relative, so the site can be
 * served under any path. The first call renders the whole site.
 *
 * @param name a file name, such as `guide.md` or `style.css`
 * @returns undefined if the site has no such file
 */
export function readDocs(name: string): DocsFile | undefined {
  cachedSite ??= buildSite();
  return cachedSite.get(name);
}

function buildSite(): Map<string, DocsFile> {
  const pages = PAGE_NAMES.map((name) => parsePage(name, readPackageFile(name)));
  const searchIndex = pages.flatMap(toSearchEntries);

  const site = new Map<string, DocsFile>([
    ["style.css", { type: "css", body: readPackageFile("style.css") }],
    ["benchmarks.svg", { type: "svg", body: readPackageFile("benchmarks.svg") }],
    ["benchmarks.json", { type: "json", body: readPackageFile("benchmarks.json") }],
    ["search.js", { type: "js", body: readPackageFile("dist/search.js") }],
    ["search.json", { type: "json", body: JSON.stringify(searchIndex) }],
  ]);
  for (const page of pages) {
    site.set(page.name, { type: "html", body: renderLayout(page, pages) });
  }
  return site;
}

function toSearchEntries(page: Page): SearchEntry[] {
  return page.sections.map(({ href, title, text }) => ({
    pageTitle: page.title,
    href,
    title,
    text,
  }));
}

/** Reads a file relative to the package root, which is the parent of the compiled module. */
function readPackageFile(path: string): string {
  return readFileSync(new URL(`../${path}`, import.meta.url), "utf8");
}
