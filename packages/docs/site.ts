import { existsSync, readdirSync, readFileSync } from "node:fs";
import { renderLayout } from "./layout.ts";
import { type Page, parsePage } from "./page.ts";
import type { SearchEntry } from "./search.ts";

/** The pages, in the order of the navigation. */
const PAGE_NAMES = [
  "getting_started.md",
  "installation.md",
  "guide.md",
  "embedding.md",
  "integrations.md",
  "operations.md",
  "kubernetes.md",
  "production_checklist.md",
  "runbook.md",
  "guarantees.md",
  "how_it_works.md",
  "comparison.md",
  "benchmarks.md",
  "reference.md",
  "api/index.md",
].filter((name) => existsSync(toPackageUrl(name)));

/** A file of the documentation site. */
export interface DocsFile {
  /** The format of `body`, as a file extension. A Markdown page is rendered to `html`. */
  type: "html" | "css" | "js" | "json" | "svg";
  body: string;
}

/** The files that are served unchanged, with their paths in the package. */
const ASSETS = new Map<string, { type: DocsFile["type"]; path: string }>([
  ["style.css", { type: "css", path: "style.css" }],
  ["benchmarks.svg", { type: "svg", path: "benchmarks.svg" }],
  ["benchmarks.json", { type: "json", path: "benchmarks.json" }],
  ["search.js", { type: "js", path: "dist/search.js" }],
]);

/** The navigation lists only the index of the API reference, which links to its other pages. */
const ALL_PAGE_NAMES = new Set([
  ...PAGE_NAMES,
  ...(existsSync(toPackageUrl("api")) ? readdirSync(toPackageUrl("api")) : []).map(
    (name) => `api/${name}`,
  ),
]);

const cachedPages = new Map<string, Page>();
const cachedFiles = new Map<string, DocsFile>();

/**
 * Returns a rendered page or an asset. All links between the files are relative, so the site can be
 * served under any path. A file is rendered when it is first requested.
 *
 * @param name a file name, such as `guide.md`, `api/index.md` or `style.css`
 * @returns undefined if the site has no such file
 */
export function readDocs(name: string): DocsFile | undefined {
  const file = cachedFiles.get(name) ?? renderFile(name);
  if (file !== undefined) {
    cachedFiles.set(name, file);
  }
  return file;
}

function renderFile(name: string): DocsFile | undefined {
  if (ALL_PAGE_NAMES.has(name)) {
    return { type: "html", body: renderLayout(readPage(name), PAGE_NAMES.map(readPage)) };
  }

  if (name === "search.json") {
    const searchIndex = [...ALL_PAGE_NAMES].map(readPage).flatMap(toSearchEntries);
    return { type: "json", body: JSON.stringify(searchIndex) };
  }

  const asset = ASSETS.get(name);
  return asset && { type: asset.type, body: readPackageFile(asset.path) };
}

function readPage(name: string): Page {
  const page = cachedPages.get(name) ?? parsePage(name, readPackageFile(name));
  cachedPages.set(name, page);
  return page;
}

function toSearchEntries(page: Page): SearchEntry[] {
  return page.sections.map(({ href, title, text }) => ({
    pageTitle: page.title,
    href,
    title,
    text,
  }));
}

function readPackageFile(path: string): string {
  return readFileSync(toPackageUrl(path), "utf8");
}

/** Resolves a path relative to the package root, which is the parent of the compiled module. */
function toPackageUrl(path: string): URL {
  return new URL(`../${path}`, import.meta.url);
}
