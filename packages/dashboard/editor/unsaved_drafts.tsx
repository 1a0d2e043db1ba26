import type { JSX } from "preact";
import { hrefOf, NEW_KEY, type ViewRoute } from "../shared/route.ts";
import { useDrafts } from "./drafts.ts";

/** Links to the editors that are not on the screen, so that the user does not forget them. */
export function UnsavedDrafts({ route }: { route: ViewRoute }): JSX.Element | null {
  const openKey = route.page === "keys" ? route.key : undefined;
  const keys = useDrafts().unsavedKeys.filter((key) => key !== openKey);
  if (keys.length === 0) {
    return null;
  }

  return (
    <p class="small row drafts">
      <span class="warning">Unsaved drafts and unfinished writes:</span>
      {keys.map((key) => (
        <a key={key} href={hrefOf({ ...route, page: "keys", key })}>
          {key === NEW_KEY ? "a new key" : key}
        </a>
      ))}
    </p>
  );
}
