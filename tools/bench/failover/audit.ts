// Compares what the workers were told with what their keys hold in the end.
import { withTimeout } from "@dnd/async";
import { eventually } from "@dnd/harness";
import {
  type Call,
  CALL_TIMEOUT,
  isAcknowledged,
  latencyMsOf,
  type Series,
  twinOf,
} from "./load.ts";
import type { Store } from "./systems/system.ts";

/** No client gives up on a node that still runs sooner than this, so a faster call has one copy. */
const MIN_RESEND_MS = 100;

const READS_PER_WORKER = 8;

export type Anomaly =
  /** An acknowledged increment or transaction was applied more than once. */
  | "counted-twice"
  /** A write other than a put failed, and took effect. Its outcome was unknown. */
  | "failed-but-applied"
  /** A compare-and-set reported a conflict with its own first copy. */
  | "refused-but-applied"
  /** A put was applied after a later one had been acknowledged. */
  | "late-put"
  /** An acknowledged write is missing. */
  | "lost"
  /** A transaction has changed its two keys differently. */
  | "torn";

export interface Finding {
  anomaly: Anomaly;
  key: string;
  call: Call;
}

/** The anomalies that a client can cause by sending a call again. */
export const DUPLICATES: readonly Anomaly[] = ["counted-twice", "refused-but-applied", "late-put"];

export function countOf(findings: readonly Finding[], anomalies: readonly Anomaly[]): number {
  return findings.filter(({ anomaly }) => anomalies.includes(anomaly)).length;
}

/** A read that fails is repeated, so only an answer can lead to a finding. */
export async function audit(store: Store, history: readonly Series[]): Promise<Finding[]> {
  const findings: Finding[] = [];
  const remaining = history.filter(({ operation }) => operation !== "get").values();
  const read = (key: string) => eventually(() => withTimeout(store.get(key), CALL_TIMEOUT));

  async function readRemaining(): Promise<void> {
    for (const series of remaining) {
      const value = await read(series.key);
      findings.push(...judge(series, value));
      if (series.operation === "transaction") {
        findings.push(...findTorn(series, [value, await read(twinOf(series.key))]));
      }
    }
  }

  await Promise.all(Array.from({ length: READS_PER_WORKER }, readRemaining));
  return findings;
}

/** Returns the anomalies of a series of writes whose key has ended with this value. */
export function judge({ operation, key, calls }: Series, value: number | undefined): Finding[] {
  return calls.flatMap((call, position) => {
    const anomaly =
      operation === "increment" || operation === "transaction"
        ? judgeIncrement(call, digitOf(value, position))
        : judgeWrite({ operation, key, calls }, position, value);
    return anomaly === undefined ? [] : [{ anomaly, key, call }];
  });
}

/** Returns the transactions of a series that its two keys have counted differently. */
export function findTorn(
  { key, calls }: Series,
  [value, twinValue]: [number | undefined, number | undefined],
): Finding[] {
  return calls
    .filter((_, position) => digitOf(value, position) !== digitOf(twinValue, position))
    .map((call) => ({ anomaly: "torn", key, call }));
}

/** Returns how often a counter has counted the increment at a position. */
function digitOf(count: number | undefined, position: number): number {
  return Math.floor((count ?? 0) / 10 ** position) % 10;
}

function judgeIncrement(call: Call, timesApplied: number): Anomaly | undefined {
  if (isAcknowledged(call)) {
    if (timesApplied === 0) {
      return "lost";
    }
    return timesApplied > 1 ? "counted-twice" : undefined;
  }
  return timesApplied > 0 ? "failed-but-applied" : undefined;
}

/**
 * An old value survives if its put came late, or if the store has lost the later writes. Only a put
 * that has failed or was resent can come late.
 */
function judgeWrite(
  { operation, calls }: Series,
  position: number,
  survivorPosition = -1,
): Anomaly | undefined {
  const survivor = calls[survivorPosition];
  const isLate =
    operation === "put" &&
    survivor !== undefined &&
    (!isAcknowledged(survivor) || latencyMsOf(survivor) >= MIN_RESEND_MS) &&
    calls.slice(survivorPosition + 1).some(isAcknowledged);
  if (isLate) {
    return position === survivorPosition ? "late-put" : undefined;
  }

  const { outcome } = calls[position] as Call;
  if (outcome === "acknowledged") {
    return position > survivorPosition ? "lost" : undefined;
  }
  if (operation === "compare-and-set" && position === survivorPosition) {
    return outcome === "refused" ? "refused-but-applied" : "failed-but-applied";
  }
  return undefined;
}
