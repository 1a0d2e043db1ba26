import { highlightCodeBlocks } from "./highlight.ts";
import type { SitePage } from "./page.ts";

/** The pages that the navigation lists under one task. */
export interface NavigationGroup {
  task: string;
  pages: readonly SitePage[];
}

/**
 * Wraps a page in a complete HTML document.
 *
 * @param root the URL of the site's root, relative to the page
 */
export function renderLayout(
  page: SitePage,
  groups: readonly NavigationGroup[],
  root: string,
): string {
  const itemsOf = (other: SitePage) =>
    other === page
      ? currentPageItems(page, root)
      : [`<li><a href="${root}${other.name}">${other.title}</a>`];

  const navigationItems = groups.flatMap(({ task, pages }) => [
    `<li class="task">${task}`,
    ...pages.flatMap(itemsOf),
  ]);
  // Of the API reference, the groups list only the index, which comes last.
  if (isApiPage(page) && !groups.some(({ pages }) => pages.includes(page))) {
    navigationItems.push(...itemsOf(page));
  }

  // The search field stays hidden unless navigation.js runs. The list can take the focus because
  // Safari gives none to a tapped link, and on a phone the list hides once the focus has left.
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${page.title} - dnd</title>
<link rel="stylesheet" href="${root}style.css">
<script type="module" src="${root}navigation.js"></script>
<nav aria-label="Pages">
<a href="${root}../">dnd</a>
<input type="search" placeholder="Search" aria-label="Search" autocomplete="off" hidden>
<ul aria-live="polite" tabindex="-1">
${navigationItems.join("\n")}
</ul>
</nav>
<main>
${highlightCodeBlocks(page.html)}</main>
</html>
`;
}

/** The current page is the only one whose sections appear in the navigation. */
function currentPageItems(page: SitePage, root: string): string[] {
  const { name, title, sections } = page;
  // In the API reference, the third level names the exports, and the second only groups them.
  const listedLevel = isApiPage(page) ? 3 : 2;
  const sectionItems = sections
    .filter(({ level }) => level === listedLevel)
    .map((section) => `<li class="section"><a href="${root}${section.href}">${section.title}</a>`);

  return [`<li><a href="${root}${name}" aria-current="page">${title}</a>`, ...sectionItems];
}

function isApiPage({ name }: SitePage): boolean {
  return name.startsWith("api/");
}
