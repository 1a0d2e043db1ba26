import type { WireGrants } from "@dnd/api";
import type { Client } from "@dnd/client";
import type { JSX } from "preact";
import { KeyEditor } from "../editor/key_editor.tsx";
import { NewKeyForm } from "../editor/new_key_form.tsx";
import { UnsavedDrafts } from "../editor/unsaved_drafts.tsx";
import { covers } from "../shared/access.ts";
import { DegradedNote } from "../shared/components.tsx";
import { Panel } from "../shared/panel.tsx";
import { type Freshness, type Polled, usePolling } from "../shared/polling.ts";
import { hrefOf, NEW_KEY, replaceRoute, type ViewRoute } from "../shared/route.ts";
import { KeyTable, type RawPage } from "./key_table.tsx";

/** A broken watch looks like a quiet one, so the keys are listed again after this long anyway. */
const MAX_WAIT_MS = 10_000;

export interface KeysPageProps {
  client: Client;
  grants: WireGrants;
  /** The dashboard's contact with its node. */
  connection: Freshness;
  route: ViewRoute;
}

/** A key browser that treats slashes as folder separators, with an editor for the selected key. */
export function KeysPage({ client, grants, connection, ...props }: KeysPageProps): JSX.Element {
  const route = { ...props.route, page: "keys" } as const;
  const { prefix, key } = route;
  const isListable = covers(grants.read, prefix);
  const isReadable = covers(grants.read, key ?? "");
  const listing = useLiveListing(client, route, isListable);
  const newKeyPrefix = covers(grants.write, prefix)
    ? prefix
    : grants.write.find((granted) => granted.startsWith(prefix));

  return (
    <main class="keys">
      <h1 class="visually-hidden">Keys</h1>
      <Panel class="list" title="Keys" sources={[listing, connection]}>
        <div class="row">
          <input
            type="search"
            aria-label="Filter by prefix"
            placeholder="Filter by prefix"
            spellcheck={false}
            value={prefix}
            onInput={(event) =>
              replaceRoute({ ...route, prefix: event.currentTarget.value, after: undefined })
            }
          />
          {newKeyPrefix !== undefined && (
            <a class="button" href={hrefOf({ ...route, key: NEW_KEY })}>
              New key
            </a>
          )}
        </div>
        <div class="row small">
          <Breadcrumbs route={route} />
          <a
            class="align-end"
            href={hrefOf({ ...route, after: undefined, reverse: !route.reverse })}
          >
            {route.reverse ? "Normal order" : "Reverse order"}
          </a>
        </div>
        <UnsavedDrafts route={route} />
        {!isListable && <GrantedPrefixes prefixes={grants.read} />}
        {listing.value && <Listing page={listing.value} route={route} />}
      </Panel>
      {key === NEW_KEY && grants.write.length > 0 && (
        <NewKeyForm client={client} prefix={newKeyPrefix ?? ""} writable={grants.write} />
      )}
      {key !== undefined && key !== NEW_KEY && isReadable && (
        <KeyEditor key={key} keyName={key} client={client} canWrite={covers(grants.write, key)} />
      )}
      {key !== undefined && key !== NEW_KEY && !isReadable && (
        <section class="editor">
          <p class="error">This token cannot read the key.</p>
        </section>
      )}
    </main>
  );
}

/** Fetches the route's page of keys, and fetches it again after any change under the prefix. */
function useLiveListing(
  client: Client,
  { prefix, after, reverse }: ViewRoute,
  isListable: boolean,
): Polled<RawPage | undefined> {
  async function fetchPage(signal: AbortSignal, previous?: RawPage): Promise<RawPage | undefined> {
    if (!isListable) {
      return undefined;
    }

    // Do not wait after a degraded page. The return of the majority is no change to any key.
    if (previous !== undefined && !previous.degraded) {
      const waiting = AbortSignal.any([signal, AbortSignal.timeout(MAX_WAIT_MS)]);
      const changes = client.watch({ prefix, after: previous.watchCursor, signal: waiting });
      // If the watch fails, the list below is merely fetched more often, and reports its own error.
      await changes.next().catch(() => undefined);
      await changes.return?.();
    }

    const position = { prefix, cursor: after, reverse, delimiter: "/" };
    return client.list({ ...position, values: true, raw: true, watch: true, signal });
  }

  const dependencies = [client, prefix, after, reverse, isListable];
  return usePolling<RawPage | undefined>(fetchPage, dependencies, { waitMs: MAX_WAIT_MS });
}

function Listing({ page, route }: { page: RawPage; route: ViewRoute }): JSX.Element {
  return (
    <>
      {page.degraded && <DegradedNote subject="list" />}
      <KeyTable page={page} route={route} />
      <p class="small muted">{describeListing(page, route)}</p>
      <p class="small row">
        {route.after !== undefined && (
          <a href={hrefOf({ ...route, after: undefined })}>First page</a>
        )}
        {page.cursor !== undefined && (
          <a href={hrefOf({ ...route, after: page.cursor })}>Next page</a>
        )}
      </p>
    </>
  );
}

function Breadcrumbs({ route: { prefix, reverse } }: { route: ViewRoute }): JSX.Element {
  const folders = [...prefix.matchAll(/[^/]*\//g)].map((match) => ({
    name: match[0],
    path: prefix.slice(0, match.index + match[0].length),
  }));

  return (
    <nav class="breadcrumbs" aria-label="Folders">
      <a href={hrefOf({ reverse })}>All keys</a>
      {folders.map(({ name, path }) => (
        <a key={path} href={hrefOf({ prefix: path, reverse })}>
          {name}
        </a>
      ))}
    </nav>
  );
}

function GrantedPrefixes({ prefixes }: { prefixes: readonly string[] }): JSX.Element {
  return (
    <p class="row">
      <span class="muted">This token is limited to the keys with a prefix:</span>
      {prefixes.map((prefix) => (
        <a key={prefix} class="key" href={hrefOf({ prefix })}>
          {prefix}
        </a>
      ))}
    </p>
  );
}

/** Returns the note below the table. A complete, non-empty listing needs none. */
function describeListing(page: RawPage, { prefix, after }: ViewRoute): string | undefined {
  const rowCount = page.items.length + page.prefixes.length;
  if (page.cursor !== undefined) {
    return `Showing ${rowCount} entries. More are on the next page.`;
  }
  if (rowCount > 0) {
    return undefined;
  }

  if (after !== undefined) {
    return "No more keys.";
  }

  return prefix === "" ? "No keys yet." : "No keys match this prefix.";
}
