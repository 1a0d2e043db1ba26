// The current view is stored in the URL fragment, as in `#keys?prefix=cart/&key=cart/7`, so that
// links can be shared and the back button works.
import { useEffect, useState } from "preact/hooks";

/** An empty `key` parameter opens the form for a new key. No stored key can be empty. */
export const NEW_KEY = "";

export interface ViewRoute {
  page: "cluster" | "keys";
  /** The prefix that filters the key list. */
  prefix: string;
  /** The cursor of the list's current page. Absent on the first page. */
  after?: string;
  /** Whether the keys are listed in descending order. */
  reverse: boolean;
  /** The key that is open in the editor, or {@linkcode NEW_KEY}. */
  key?: string;
}

/** Returns the current route, and re-renders the component when it changes. */
export function useRoute(): ViewRoute {
  const [route, setRoute] = useState(currentRoute);

  useEffect(() => {
    const update = (): void => setRoute(currentRoute());
    addEventListener("hashchange", update);
    return () => removeEventListener("hashchange", update);
  }, []);

  return route;
}

/** Builds the `href` of a route. The page defaults to the key browser. */
export function hrefOf(route: Partial<ViewRoute>): string {
  const { page = "keys", prefix, after, reverse, key } = route;
  const parameters = new URLSearchParams();
  if (prefix) {
    parameters.set("prefix", prefix);
  }
  if (after) {
    parameters.set("after", after);
  }
  if (reverse) {
    parameters.set("reverse", "true");
  }
  if (key !== undefined) {
    parameters.set("key", key);
  }

  const query = parameters.toString();
  return query === "" ? `#${page}` : `#${page}?${query}`;
}

/** Navigates to a route without adding an entry to the browser history. */
export function replaceRoute(route: Partial<ViewRoute>): void {
  history.replaceState(null, "", hrefOf(route));
  // `replaceState` does not fire this event itself.
  dispatchEvent(new Event("hashchange"));
}

export function currentRoute(): ViewRoute {
  const [page, ...query] = location.hash.slice(1).split("?");
  const parameters = new URLSearchParams(query.join("?"));

  return {
    page: page === "keys" ? "keys" : "cluster",
    prefix: parameters.get("prefix") ?? "",
    after: parameters.get("after") || undefined,
    reverse: parameters.get("reverse") === "true",
    key: parameters.get("key") ?? undefined,
  };
}
