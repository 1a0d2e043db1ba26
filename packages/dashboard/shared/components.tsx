import type { ComponentChildren, JSX } from "preact";
import { colorOf } from "./member_colors.ts";

/** A table column, with the CSS classes of its header cell. */
export interface Column {
  title: string;
  class?: string;
}

/** The header row of a table. */
export function TableHead({ columns }: { columns: readonly Column[] }): JSX.Element {
  return (
    <thead>
      <tr>
        {columns.map((column) => (
          <th key={column.title} scope="col" class={column.class}>
            {column.title}
          </th>
        ))}
      </tr>
    </thead>
  );
}

/** On a narrow screen, a row of `table.cards` becomes a card, whose cells show their titles. */
export function Cell({
  column,
  children,
}: {
  column: Column;
  children: ComponentChildren;
}): JSX.Element {
  return (
    <td class={column.class} data-label={column.title}>
      {children}
    </td>
  );
}

/** Warns that a read has settled for less than a majority. */
export function DegradedNote({ subject }: { subject: "value" | "list" }): JSX.Element {
  return (
    <p class="degraded small warning" role="status">
      Degraded: fewer than a majority of the replicas have answered, so this {subject} may lack
      recent writes.
    </p>
  );
}

/** A small square in a member's color. */
export function MemberSwatch({ memberId }: { memberId: string }): JSX.Element {
  return <span class="swatch" style={{ background: colorOf(memberId) }} />;
}
