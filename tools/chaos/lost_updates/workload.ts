// Every update is a patch that adds a field of its own, so the final documents show exactly which
// ones were lost. A counter could hide a loss behind an increment whose outcome is unknown.
import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import type { NodeProcess } from "@dnd/harness";

/** Few enough for contention, and enough for most nodes to be the primary replica of some key. */
const KEY_COUNT = 8;
const CLIENTS_PER_NODE = 3;
const THINK_TIME_MS = 50;
const NODE_TIMEOUT = "2s";
const CLIENT_TIMEOUT_MS = 10_000;

export interface Update {
  key: string;
  field: string;
  outcome: "acknowledged" | "not-applied" | "unknown";
}

/** How many updates had each fate. `lost` is a part of `acknowledged`. */
export type Losses = Record<
  "acknowledged" | "lost" | "unknown" | "refused" | "refused but stored",
  number
>;

export interface WorkloadOptions {
  /** The prefix of the keys. */
  name: string;
  w: "one" | "quorum";
  /** Ends the workload once the requests in flight have finished. */
  signal: AbortSignal;
}

/** Patches a few shared keys through all nodes. No request is sent twice. */
export async function sendUpdates(
  nodes: readonly NodeProcess[],
  { name, w, signal }: WorkloadOptions,
): Promise<Update[]> {
  const updates: Update[] = [];
  let sequence = 0;

  const runClient = async (node: NodeProcess) => {
    while (!signal.aborted) {
      const key = `${name}/${w}/${randomInt(KEY_COUNT)}`;
      const field = String(sequence++);
      const url = `${node.url}/kv/${key}?w=${w}&timeout=${NODE_TIMEOUT}`;
      updates.push({ key, field, outcome: await sendPatch(url, field) });
      await setTimeout(randomInt(2 * THINK_TIME_MS));
    }
  };

  await Promise.all(
    nodes.flatMap((node) => Array.from({ length: CLIENTS_PER_NODE }, () => runClient(node))),
  );
  return updates;
}

/** Compares the updates with the final documents, and returns one row of the result table. */
export async function countLosses(node: NodeProcess, updates: readonly Update[]): Promise<Losses> {
  const documents = new Map<string, object>();
  for (const key of new Set(updates.map((update) => update.key))) {
    const response = await fetch(`${node.url}/kv/${key}?r=all`);
    if (!response.ok && response.status !== 404) {
      throw new Error(`Cannot read ${key}: ${await response.text()}`);
    }
    documents.set(key, response.ok ? ((await response.json()) as object) : {});
  }

  const isStored = ({ key, field }: Update) => field in (documents.get(key) ?? {});
  const withOutcome = (outcome: Update["outcome"]) =>
    updates.filter((update) => update.outcome === outcome);

  return {
    acknowledged: withOutcome("acknowledged").length,
    lost: withOutcome("acknowledged").filter((update) => !isStored(update)).length,
    unknown: withOutcome("unknown").length,
    refused: withOutcome("not-applied").length,
    "refused but stored": withOutcome("not-applied").filter(isStored).length,
  };
}

async function sendPatch(url: string, field: string): Promise<Update["outcome"]> {
  try {
    const response = await fetch(url, {
      method: "PATCH",
      headers: { "content-type": "application/merge-patch+json" },
      body: JSON.stringify({ [field]: 1 }),
      signal: AbortSignal.timeout(CLIENT_TIMEOUT_MS),
    });
    const { outcome } = (await response.json()) as { outcome?: string };
    if (response.ok) {
      return "acknowledged";
    }
    return outcome === "not-applied" ? outcome : "unknown";
  } catch (error) {
    const { code } = ((error as Error).cause ?? {}) as { code?: string };
    return code === "ECONNREFUSED" ? "not-applied" : "unknown";
  }
}
