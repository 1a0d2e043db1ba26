import { type Client, DndError, type Item, type Page } from "@dnd/client";
import type { JSX } from "preact";
import { type Column, TableHead } from "../shared/components.tsx";
import { formatAge, formatBytes } from "../shared/format.ts";
import { type PollState, usePolling } from "../shared/polling.ts";
import { hrefOf, NEW_KEY, replaceRoute, type ViewRoute } from "../shared/route.ts";
import { KeyEditor } from "./key_editor.tsx";
import { NewKeyForm } from "./new_key_form.tsx";

const MAX_PREVIEW_LENGTH = 100;

const COLUMNS: Column[] = [
  { title: "Key" },
  { title: "Value", class: "desktop-only" },
  { title: "Size", class: "number desktop-only" },
  { title: "Modified", class: "number" },
];

export interface KeysPageProps {
  client: Client;
  canWrite: boolean;
  route: ViewRoute;
}

/** A key browser that treats slashes as folder separators, with an editor for the selected key. */
export function KeysPage({ client, canWrite, route }: KeysPageProps): JSX.Element {
  const { prefix, after, key } = route;
  const { value: lastPage, error } = useLiveListing(client, route);
  const isForbidden = error instanceof DndError && error.code === "forbidden";
  const page = isForbidden ? undefined : lastPage;

  return (
    <main class="keys">
      <h1 class="visually-hidden">Keys</h1>
      <section class="list">
        <div class="row">
          <input
            type="search"
            aria-label="Filter by prefix"
            placeholder="Filter by prefix"
            spellcheck={false}
            value={prefix}
            onInput={(event) => replaceRoute({ prefix: event.currentTarget.value, key })}
          />
          {canWrite && (
            <a class="button" href={hrefOf({ prefix, after, key: NEW_KEY })}>
              New key
            </a>
          )}
        </div>
        <Breadcrumbs prefix={prefix} />
        <p role="alert" class="error">
          {error?.message}
        </p>
        <table>
          <TableHead columns={COLUMNS} />
          <tbody>
            {page?.prefixes.map((folder) => (
              <FolderRow key={folder} folder={folder} />
            ))}
            {page?.items.map((item) => (
              <KeyRow key={item.key} item={item} route={route} />
            ))}
          </tbody>
        </table>
        <p class="small muted">
          {isForbidden
            ? "This token is limited to a key prefix. Enter it above."
            : describeListing(page, prefix)}
        </p>
        <p class="small row">
          {after !== undefined && <a href={hrefOf({ prefix })}>First page</a>}
          {page?.cursor !== undefined && (
            <a href={hrefOf({ prefix, after: page.cursor })}>Next page</a>
          )}
        </p>
      </section>
      {key === NEW_KEY && <NewKeyForm client={client} prefix={prefix} />}
      {key !== undefined && key !== NEW_KEY && (
        <KeyEditor key={key} keyName={key} client={client} canWrite={canWrite} />
      )}
    </main>
  );
}

/** Fetches the route's page of keys, and fetches it again after any change under the prefix. */
function useLiveListing(client: Client, { prefix, after }: ViewRoute): PollState<Page> {
  async function fetchPage(signal: AbortSignal, previous?: Page): Promise<Page> {
    if (previous !== undefined) {
      const changes = client.watch({ prefix, after: previous.watchCursor, signal });
      await changes.next();
      await changes.return?.();
    }

    return client.list({
      prefix,
      cursor: after,
      delimiter: "/",
      values: true,
      watch: true,
      signal,
    });
  }

  return usePolling(fetchPage, [prefix, after]);
}

function Breadcrumbs({ prefix }: { prefix: string }): JSX.Element {
  const folders = [...prefix.matchAll(/[^/]*\//g)].map((match) => ({
    name: match[0],
    path: prefix.slice(0, match.index + match[0].length),
  }));

  return (
    <nav class="breadcrumbs small" aria-label="Folders">
      <a href={hrefOf({ page: "keys" })}>All keys</a>
      {folders.map(({ name, path }) => (
        <a key={path} href={hrefOf({ prefix: path })}>
          {name}
        </a>
      ))}
    </nav>
  );
}

function FolderRow({ folder }: { folder: string }): JSX.Element {
  return (
    <tr>
      <td class="key">
        <a href={hrefOf({ prefix: folder })}>{folder}</a>
      </td>
      <td class="desktop-only muted">folder</td>
      <td class="desktop-only" />
      <td />
    </tr>
  );
}

function KeyRow({ item, route }: { item: Item; route: ViewRoute }): JSX.Element {
  const isSelected = item.key === route.key;

  return (
    <tr class={isSelected ? "selected" : ""}>
      <td class="key">
        <a
          href={hrefOf({ ...route, key: item.key })}
          aria-current={isSelected ? "true" : undefined}
        >
          {item.key}
        </a>
      </td>
      <td class="desktop-only muted">{previewOf(item)}</td>
      <td class="number desktop-only muted">{formatBytes(item.size)}</td>
      <td class="number muted">{formatAge(item.modifiedAt)}</td>
    </tr>
  );
}

/** Returns the note below the table. A complete, non-empty listing needs none. */
function describeListing(page: Page | undefined, prefix: string): string | undefined {
  if (page === undefined) {
    return "Loading…";
  }

  const rowCount = page.items.length + page.prefixes.length;
  if (page.cursor !== undefined) {
    return `Showing ${rowCount} entries. More are on the next page.`;
  }
  if (rowCount > 0) {
    return undefined;
  }

  return prefix === "" ? "No keys yet." : "No keys match this prefix.";
}

/** Returns the start of a text or JSON value, or the content type of a binary one. */
function previewOf({ value, contentType }: Item): string {
  if (value instanceof Uint8Array) {
    return contentType;
  }

  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.slice(0, MAX_PREVIEW_LENGTH);
}
