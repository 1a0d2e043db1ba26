import type { JSX } from "preact";
import { useState } from "preact/hooks";

const SHORT_LENGTH = 10;

/**
 * Returns the first items of a long list, and the button that shows the others. A list with its own
 * scroll bar would take the wheel or the finger that is scrolling the page.
 */
export function useShortList<T>(items: readonly T[]): [readonly T[], JSX.Element | null] {
  const [isWhole, setIsWhole] = useState(false);
  if (items.length <= SHORT_LENGTH) {
    return [items, null];
  }

  return [
    isWhole ? items : items.slice(0, SHORT_LENGTH),
    <button class="link small" aria-expanded={isWhole} onClick={() => setIsWhole(!isWhole)}>
      {isWhole ? `Show the first ${SHORT_LENGTH}` : `Show all ${items.length}`}
    </button>,
  ];
}
