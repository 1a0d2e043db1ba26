import { existsSync, readdirSync, readFileSync } from "node:fs";
import { NOT_FOUND_NAME, ROOT_PLACEHOLDER } from "../read_docs.ts";
import { renderLayout } from "./layout.ts";
import { type SitePage, parsePage } from "./page.ts";
import type { SearchEntry } from "./search_index.ts";

/** The navigation lists only the index of the API reference, which links to its other pages. */
const API_INDEX_NAME = "api/index.md";

/** The pages by task, in the order of the navigation. */
const PAGE_NAMES_BY_TASK = {
  "Start here": ["getting_started.md", "guide.md", "modelling_data.md", "guarantees.md"],
  Evaluate: ["capacity.md", "comparison.md", "benchmarks.md"],
  "Build an application": ["locks.md", "integrations.md", "embedding.md", "languages.md"],
  "Replace Redis": ["redis.md", "redis_compatibility.md", "redis_migration.md"],
  Deploy: ["security.md", "deployment.md", "kubernetes.md"],
  Operate: ["operations.md", "backup.md", "monitoring.md"],
  "Look up": ["how_it_works.md", "reference.md", API_INDEX_NAME],
};

/** Replaces the API reference until it is generated, which is too slow for every build. */
const API_PLACEHOLDER = `# TypeScript API

The published package includes this reference. In a clone, run \`npx nx run docs:api\` to generate
it from the doc comments, and restart the node.
`;

const NOT_FOUND_PAGE = `# Page not found

The manual has no page at this address. Search for the topic, or choose a page from the list.
`;

/** The files that are served unchanged, with their paths in the package. */
const ASSET_PATHS = {
  "style.css": "site/style.css",
  "failover.svg": "failover.svg",
  "load.svg": "load.svg",
  "overload.svg": "overload.svg",
};

const PACKAGE_ROOT = new URL("../", import.meta.url);

/** Returns the contents of every file of the site but its script, by path. */
export function renderSite(): Map<string, string> {
  const writtenNames = Object.values(PAGE_NAMES_BY_TASK)
    .flat()
    .filter((name) => name !== API_INDEX_NAME);
  const pages = [...writtenNames.map(readPage), ...readApiPages()];
  const groups = Object.entries(PAGE_NAMES_BY_TASK).map(([task, names]) => ({
    task,
    pages: pages.filter(({ name }) => names.includes(name)),
  }));

  const files = new Map<string, string>();
  for (const page of pages) {
    const root = "../".repeat(page.name.split("/").length - 1);
    files.set(page.name.replace(/\.md$/, ".html"), renderLayout(page, groups, root));
  }
  const notFoundPage = parsePage(NOT_FOUND_NAME, NOT_FOUND_PAGE);
  files.set(NOT_FOUND_NAME, renderLayout(notFoundPage, groups, ROOT_PLACEHOLDER));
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
