// Each member keeps its color and its position in charts for as long as the page is open, so that
// a membership change does not recolor the other members.
import type { Member } from "@dnd/client";

const PALETTE = [
  "#4477aa",
  "#ee9a3a",
  "#2a9d8f",
  "#cc5577",
  "#8d7fc7",
  "#9a8b4f",
  "#5aa7d6",
  "#b8604a",
  "#7fb069",
  "#5d5f9e",
  "#d98ab3",
  "#6e7f80",
];
const UNIFORM_COLOR = "var(--accent)";

const displayIndexes = new Map<string, number>();

/** Assigns the next free colors to the members that have none yet, in the given order. */
export function assignColors(members: readonly Member[]): void {
  for (const { id } of members) {
    displayIndexes.getOrInsert(id, displayIndexes.size);
  }
}

/** Returns a member's position in charts and lists. Unknown members sort last. */
export function displayIndexOf(memberId: string): number {
  return displayIndexes.get(memberId) ?? displayIndexes.size;
}

/** Returns a member's CSS color. */
export function colorOf(memberId: string): string {
  // More colors would be hard to tell apart, and a single one makes unreachable members stand out.
  if (displayIndexes.size > PALETTE.length) {
    return UNIFORM_COLOR;
  }

  return PALETTE[displayIndexOf(memberId)] ?? UNIFORM_COLOR;
}
