// The script of the navigation, which runs in the browser. It keeps the current page in view, and
// replaces the list of pages with search results while the search field contains text. Enter opens
// the first result.
import { createSearch, type Search, type SearchEntry } from "./search_index.ts";

let cachedSearch: Promise<Search> | undefined;

/** Scrolls only the list. `scrollIntoView()` would also move the page away from its fragment. */
function revealCurrentPage(list: HTMLElement): void {
  const current = list.querySelector<HTMLElement>("[aria-current]");
  list.scrollTop = (current?.offsetTop ?? 0) - list.clientHeight / 3;
}

function enableSearch(input: HTMLInputElement, list: HTMLElement): void {
  const navigationItems = [...list.children];

  const showMessage = (text: string) => {
    const item = document.createElement("li");
    item.className = "message";
    item.textContent = text;
    list.replaceChildren(item);
  };

  const showResults = async () => {
    cachedSearch ??= loadSearch();
    const search = await cachedSearch;

    // Read the field only now, because the user may have kept typing while the index loaded.
    const query = input.value.trim();
    const items = query === "" ? navigationItems : search(query).map(toListItem);
    if (items.length === 0) {
      showMessage(`No results for “${query}”`);
    } else {
      list.replaceChildren(...items);
    }
    revealCurrentPage(list);
  };

  const showFailure = () => {
    // The next keystroke tries again.
    cachedSearch = undefined;
    showMessage("The search index could not be loaded");
    list.append(...navigationItems);
  };

  // Enter can come before the index has loaded, so it waits for the results.
  const openFirstResult = async () => {
    await showResults();
    list.querySelector<HTMLElement>(".result a")?.click();
  };

  input.hidden = false;
  input.addEventListener("input", () => {
    showResults().catch(showFailure);
  });
  input.addEventListener("keydown", ({ key, isComposing }) => {
    if (key === "Enter" && !isComposing) {
      openFirstResult().catch(showFailure);
    }
  });
}

async function loadSearch(): Promise<Search> {
  const response = await fetch(new URL("search.json", import.meta.url));
  return createSearch((await response.json()) as SearchEntry[]);
}

function toListItem({ pageTitle, href, title }: SearchEntry): HTMLElement {
  const link = document.createElement("a");
  link.href = new URL(href, import.meta.url).href;
  link.textContent = title === pageTitle ? title : `${pageTitle}: ${title}`;

  const item = document.createElement("li");
  item.className = "result";
  item.append(link);
  return item;
}

const searchInput = document.querySelector("input");
const navigationList = document.querySelector<HTMLElement>("nav ul");
if (searchInput !== null && navigationList !== null) {
  enableSearch(searchInput, navigationList);
  revealCurrentPage(navigationList);
}
