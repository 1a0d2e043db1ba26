import type { History } from "@dnd/client";
import type { JSX } from "preact";
import { formatLatency, formatRate } from "../shared/format.ts";
import { Panel } from "../shared/panel.tsx";
import type { Freshness } from "../shared/polling.ts";

const WINDOW_MS = 600_000;
/** The time axis of a node that has just started is shorter, but not shorter than this. */
const MIN_WINDOW_MS = 60_000;

const WIDTH = 600;
const HEIGHT = 80;
const PADDING = 3;

/** A value for each sample. The line has a gap where it is null. */
interface Series {
  label: string;
  values: (number | null)[];
}

interface ChartProps {
  title: string;
  /** The first series is the highest, and is drawn in the chart's color. */
  series: Series[];
  /** The number of samples that span the chart. The right edge is the latest. */
  slotCount: number;
  /** The lowest value at the top of the y axis, so that an idle node does not look busy. */
  minAxisValue: number;
  format: (value: number) => string;
  class?: string;
}

/** Plots the requests, errors and latency that the connected node has recorded. */
export function TrafficCharts(props: {
  history: History;
  nodeName: string;
  sources: readonly Freshness[];
}): JSX.Element {
  const { traffic, intervalMs } = props.history;
  const coveredMs = Math.ceil((traffic.length * intervalMs) / MIN_WINDOW_MS) * MIN_WINDOW_MS;
  const windowMs = Math.min(WINDOW_MS, Math.max(MIN_WINDOW_MS, coveredMs));
  const slotCount = windowMs / intervalMs;
  const rate = (field: "requests" | "errors"): Series[] => [
    { label: "per second", values: traffic.map((sample) => (1000 * sample[field]) / intervalMs) },
  ];

  return (
    <Panel
      class="traffic"
      title={`Traffic on ${props.nodeName}, last ${windowMs / 60_000} min`}
      sources={props.sources}
    >
      <div class="charts">
        <Chart
          title="Requests"
          series={rate("requests")}
          slotCount={slotCount}
          minAxisValue={10}
          format={formatRate}
        />
        <Chart
          title="Errors"
          series={rate("errors")}
          slotCount={slotCount}
          minAxisValue={1}
          format={formatRate}
          class={traffic.some(({ errors }) => errors > 0) ? "has-errors" : undefined}
        />
        <Chart
          title="Latency"
          series={[
            { label: "p99", values: traffic.map(({ p99Ms }) => p99Ms) },
            { label: "median", values: traffic.map(({ p50Ms }) => p50Ms) },
          ]}
          slotCount={slotCount}
          minAxisValue={5}
          format={formatLatency}
        />
      </div>
    </Panel>
  );
}

function Chart(props: ChartProps): JSX.Element {
  const { title, series, slotCount, minAxisValue, format } = props;
  const measured = series.flatMap(({ values }) => values).filter((value) => value !== null);
  const peak = Math.max(0, ...measured);
  const axisValue = Math.max(minAxisValue, peak);

  return (
    <figure class={props.class} aria-label={title}>
      <h3>{title}</h3>
      <p>
        {series.map(({ label, values }) => {
          const latest = values.at(-1) ?? null;
          return (
            <span key={label} class="reading">
              <b class="figure">{latest === null ? "–" : format(latest)}</b>{" "}
              <span class="muted">{label}</span>{" "}
            </span>
          );
        })}
      </p>
      <svg
        class="chart"
        viewBox={`0 0 ${WIDTH} ${HEIGHT}`}
        preserveAspectRatio="none"
        aria-hidden="true"
      >
        {series.map(({ label, values }) => (
          <path key={label} d={plot(values, { slotCount, axisValue })} />
        ))}
      </svg>
      <p class="small muted">{measured.length > 0 ? `Peak: ${format(peak)}` : "No data"}</p>
    </figure>
  );
}

/** Builds the SVG path of a series. Its round caps make a value between two gaps a dot. */
function plot(
  values: Series["values"],
  { slotCount, axisValue }: { slotCount: number; axisValue: number },
): string {
  const commands = values.map((value, index) => {
    if (value === null) {
      return "";
    }

    const x = WIDTH * (1 - (values.length - 1 - index) / (slotCount - 1));
    const y = HEIGHT - PADDING - (value / axisValue) * (HEIGHT - 2 * PADDING);
    const point = `${x.toFixed(1)},${y.toFixed(1)}`;
    return (values[index - 1] ?? null) === null ? `M${point}h0` : `L${point}`;
  });

  return commands.join("");
}
