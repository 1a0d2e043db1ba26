// The search script, which runs in the browser. While the search field contains text, the
// navigation is replaced with links to the sections that have a word for every search term.

/** One section of a page. The search index, `search.json`, is an array of these. */
export interface SearchEntry {
  pageTitle: string;
  /** Relative to the root of the site, where this script is. */
  href: string;
  title: string;
  text: string;
}

let cachedIndex: Promise<SearchEntry[]> | undefined;

function enableSearch(input: HTMLInputElement, list: Element): void {
  const navigationItems = [...list.children];

  const showMessage = (text: string) => {
    const item = document.createElement("li");
    item.className = "message";
    item.textContent = text;
    list.replaceChildren(item);
  };

  const showResults = async () => {
    cachedIndex ??= fetchIndex();
    const index = await cachedIndex;

    // Read the field only now, because the user may have kept typing while the index loaded.
    const terms = input.value.toLowerCase().split(/\s+/).filter(Boolean);
    const items = terms.length === 0 ? navigationItems : search(index, terms).map(toListItem);
    if (items.length === 0) {
      showMessage(`No results for “${input.value.trim()}”`);
    } else {
      list.replaceChildren(...items);
    }
  };

  input.hidden = false;
  input.addEventListener("input", () => {
    showResults().catch(() => {
      // The next keystroke tries again.
      cachedIndex = undefined;
      showMessage("The search index could not be loaded");
    });
  });
}

async function fetchIndex(): Promise<SearchEntry[]> {
  const response = await fetch(new URL("search.json", import.meta.url));
  return (await response.json()) as SearchEntry[];
}

/** Matches a term at the start of a word, or of a part of a name such as `ttlMs` or `dnd_ready`. */
function hasTerm(text: string, term: string): boolean {
  const escaped = term.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  const atWordStart = new RegExp(/^[a-z\d]/.test(term) ? `(?<![a-z\\d])${escaped}` : escaped, "i");
  return atWordStart.test(text) || atWordStart.test(text.replace(/(?<=[a-z])(?=[A-Z])/g, " "));
}

/** Returns the sections that have all terms. Those that match by title alone come first. */
function search(index: readonly SearchEntry[], terms: readonly string[]): SearchEntry[] {
  const hasAllTerms = (text: string) => terms.every((term) => hasTerm(text, term));

  const matches = index.filter(({ title, text }) => hasAllTerms(`${title} ${text}`));
  const titleMatches = matches.filter(({ title }) => hasAllTerms(title));
  const textMatches = matches.filter(({ title }) => !hasAllTerms(title));
  return [...titleMatches, ...textMatches];
}

function toListItem({ pageTitle, href, title }: SearchEntry): HTMLElement {
  const link = document.createElement("a");
  link.href = new URL(href, import.meta.url).href;
  link.textContent = title === pageTitle ? title : `${pageTitle}: ${title}`;

  const item = document.createElement("li");
  item.className = "section";
  item.append(link);
  return item;
}

const searchInput = document.querySelector("input");
const navigationList = document.querySelector("nav ul");
if (searchInput !== null && navigationList !== null) {
  enableSearch(searchInput, navigationList);
}
