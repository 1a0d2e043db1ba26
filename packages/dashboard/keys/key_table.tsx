import { isJsonType, isTextType } from "@dnd/api";
import type { Item, Page } from "@dnd/client";
import type { JSX } from "preact";
import { type Column, TableHead } from "../shared/components.tsx";
import { formatAge, formatBytes } from "../shared/format.ts";
import { hrefOf, type ViewRoute } from "../shared/route.ts";

const MAX_PREVIEW_BYTES = 200;

const COLUMNS: Column[] = [
  { title: "Key" },
  { title: "Value", class: "desktop-only" },
  { title: "Size", class: "number desktop-only" },
  { title: "Modified", class: "number" },
];

/** A page whose values are the stored bytes. Parsing them would round large numbers. */
export type RawPage = Page<Uint8Array>;

/** Lists the folders of a page, and then its keys. */
export function KeyTable({ page, route }: { page: RawPage; route: ViewRoute }): JSX.Element {
  return (
    <table>
      <TableHead columns={COLUMNS} />
      <tbody>
        {page.prefixes.map((folder) => (
          <FolderRow key={folder} folder={folder} route={route} />
        ))}
        {page.items.map((item) => (
          <KeyRow key={item.key} item={item} route={route} />
        ))}
      </tbody>
    </table>
  );
}

function FolderRow({ folder, route }: { folder: string; route: ViewRoute }): JSX.Element {
  return (
    <tr>
      <td class="key">
        <a href={hrefOf({ prefix: folder, reverse: route.reverse })}>{folder}</a>
      </td>
      <td class="desktop-only muted">folder</td>
      <td class="desktop-only" />
      <td />
    </tr>
  );
}

function KeyRow({ item, route }: { item: Item<Uint8Array>; route: ViewRoute }): JSX.Element {
  const isSelected = item.key === route.key;

  return (
    <tr class={isSelected ? "selected" : ""}>
      <td class="key">
        <a
          href={hrefOf({ ...route, page: "keys", key: item.key })}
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

/** Returns the start of a text or JSON value, or the content type of any other. */
function previewOf({ value, contentType, size }: Item<Uint8Array>): string {
  if (!isJsonType(contentType) && !isTextType(contentType)) {
    return contentType;
  }

  // Streaming holds back a character that the cut has split.
  const text = new TextDecoder().decode(value?.subarray(0, MAX_PREVIEW_BYTES), { stream: true });
  return size > MAX_PREVIEW_BYTES ? `${text}…` : text;
}
