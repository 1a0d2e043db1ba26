import type { ComponentChildren, JSX } from "preact";
import { useEffect, useReducer } from "preact/hooks";
import { describeDuration } from "./format.ts";
import type { Freshness } from "./polling.ts";

const CHECK_INTERVAL_MS = 500;

export interface PanelProps {
  title: string;
  class: string;
  /** The accessible name. */
  label?: string;
  /** The polled values that the panel shows. */
  sources: readonly Freshness[];
  children?: ComponentChildren;
}

/**
 * A section of a page. Every polled value is shown in one, because it marks its content as soon as
 * a source is stale, and says how old that is.
 */
export function Panel({ title, label, sources, children, ...props }: PanelProps): JSX.Element {
  const stale = useStaleSource(sources);
  const isLoading = sources.some(({ receivedAt }) => receivedAt === undefined);

  return (
    <section class={stale ? `${props.class} stale` : props.class} aria-label={label}>
      <h2>{title}</h2>
      {stale && (
        <p class="stale-note small">
          {describeStaleness(stale)} <span class="muted">{stale.error?.message}</span>
        </p>
      )}
      {isLoading && !stale && <p class="muted">Loading…</p>}
      {children}
    </section>
  );
}

/** Returns the oldest source that is stale, and renders the component again as time passes. */
export function useStaleSource(sources: readonly Freshness[]): Freshness | undefined {
  const [, render] = useReducer<number, void>((count) => count + 1, 0);
  useEffect(() => {
    const timer = setInterval(render, CHECK_INTERVAL_MS);
    return () => clearInterval(timer);
  }, []);

  return sources
    .filter(({ staleAt = Infinity }) => staleAt <= Date.now())
    .sort((a, b) => (a.receivedAt ?? 0) - (b.receivedAt ?? 0))
    .at(0);
}

export function describeStaleness({ receivedAt }: Freshness): string {
  return receivedAt === undefined
    ? "Not loaded."
    : `Out of date: last updated ${describeDuration(Date.now() - receivedAt)} ago.`;
}
