/** The medians of one feature at one size, through one interface. */
export interface Timing {
  wallMs: number;
  /**
   * The mean CPU time of the servers and of this process. The kernel counts it in steps of 10 ms.
   */
  cpuMs: number;
}

export interface Row extends Timing {
  feature: string;
  size: string;
  via: string;
  /** The same work on another system, if one offers it. */
  rival?: (Timing & { name: string }) | undefined;
  /** The wall time, relative to that at the first size. */
  growth?: number | undefined;
}

const HEADER = [
  "ratio",
  "feature",
  "size",
  "via",
  "ms",
  "CPU ms",
  "beside",
  "ms",
  "CPU ms",
  "growth",
];

function ratioOf({ wallMs, rival }: Row): number | undefined {
  return rival && wallMs / rival.wallMs;
}

function formatNumber(value: number | undefined): string {
  return value === undefined ? "" : String(Number(value.toPrecision(3)));
}

/** Formats a table with the worst ratio first, and the rows without a rival last. */
export function formatReport(rows: readonly Row[]): string {
  const cells = rows
    .toSorted((a, b) => (ratioOf(b) ?? 0) - (ratioOf(a) ?? 0))
    .map((row) => [
      formatNumber(ratioOf(row)),
      row.feature,
      row.size,
      row.via,
      ...[row.wallMs, row.cpuMs].map(formatNumber),
      row.rival?.name ?? "",
      ...[row.rival?.wallMs, row.rival?.cpuMs, row.growth].map(formatNumber),
    ]);

  const table = [HEADER, ...cells];
  const widths = HEADER.map((_, column) =>
    Math.max(...table.map((row) => row[column]?.length ?? 0)),
  );
  const formatRow = (row: string[]) => row.map((cell, column) => cell.padEnd(widths[column] ?? 0));
  return table.map((row) => formatRow(row).join("  ").trimEnd()).join("\n");
}
