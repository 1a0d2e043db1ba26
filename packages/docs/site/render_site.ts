import { existsSync, readdirSync, readFileSync } from "node:fs";
import { renderLayout } from "./layout.ts";
import { type SitePage, parsePage } from "./page.ts";
import type { SearchEntry } from "./search.ts";

/** The pages, in the order of the navigation. */
const PAGE_NAMES = [
  "getting_started.md",
  "guide.md",
  "locks.md",
  "embedding.md",
  "integrations.md",
  "languages.md",
  "redis.md",
  "redis_migration.md",
  "deployment.md",
  "proxies.md",
  "private_ca.md",
  "kubernetes.md",
  "operations.md",
  "backup.md",
  "scaling.md",
  "monitoring.md",
  "capacity.md",
  "guarantees.md",
  "how_it_works.md",
  "comparison.md",
  "benchmarks.md",
  "reference.md",
];

/** The navigation lists only the index of the API reference, which links to its other pages. */
const API_INDEX_NAME = "api/index.md";

/** Replaces the API reference until it is generated, which is too slow for every build. */
const API_PLACEHOLDER = `# TypeScript API

The published package includes this reference. In a clone, run \`npx nx run docs:api\` to generate
it from the doc comments, and restart the node.
`;

/** The files that are served unchanged, with their paths in the package. */
const ASSET_PATHS = {
  "style.css": "site/style.css",
  "search.js": "dist/site/search.js",
  "load.svg": "load.svg",
  "scaling.svg": "scaling.svg",
  "benchmarks.svg": "benchmarks.svg",
  "benchmarks.json": "benchmarks.json",
};

const PACKAGE_ROOT = new URL("../../", import.meta.url);

/** Returns the contents of every file of the site, by path. */
export function renderSite(): Map<string, string> {
  const pages = [...PAGE_NAMES.map(readPage), ...readApiPages()];
  const listedPages = pages.filter(
    ({ name }) => PAGE_NAMES.includes(name) || name === API_INDEX_NAME,
  );

  const files = new Map<string, string>();
  for (const page of pages) {
    files.set(page.name.replace(/\.md$/, ".html"), renderLayout(page, listedPages));
  }
  for (const [name, path] of Object.entries(ASSET_PATHS)) {
    files.set(name, readPackageFile(path));
  }
  files.set("search.json", JSON.stringify(pages.flatMap(toSearchEntries)));

  return files;
}

function readApiPages(): SitePage[] {
  if (!existsSync(new URL(API_INDEX_NAME, PACKAGE_ROOT))) {
    return [parsePage(API_INDEX_NAME, API_PLACEHOLDER)];
  }
  return readdirSync(new URL("api", PACKAGE_ROOT)).map((name) => readPage(`api/${name}`));
}

function readPage(name: string): SitePage {
  return parsePage(name, readPackageFile(name));
}

function toSearchEntries(page: SitePage): SearchEntry[] {
  return page.sections.map(({ href, title, text }) => ({
    pageTitle: page.title,
    href,
    title,
    text,
  }));
}

function readPackageFile(path: string): string {
  return readFileSync(new URL(path, PACKAGE_ROOT), "utf8");
}
