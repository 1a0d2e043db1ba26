// Waits until a cluster is back to normal while its load goes on. verdict.ts defines "normal".
import { setTimeout } from "node:timers/promises";
import { DEFAULT_TIMEOUT_MS } from "@dnd/api";
import { type Cluster, DEADLINE_MS, type NodeProcess } from "@dnd/harness";
import type { Load } from "./load.ts";
import { findSymptoms, type Observation, type Sample, type Symptom } from "./verdict.ts";

/** Cold code and new connections would make the baseline slow, and the check lenient. */
const WARM_UP_MS = 3_000;
const SAMPLE_INTERVAL_MS = 2_000;
const SAMPLES_PER_OBSERVATION = 3;

export interface Recovery {
  hasRecovered: boolean;
  /** How long the recovery took and what ended last, or else the symptoms that remain. */
  description: string;
}

/** To be called after a fault has ended. */
export type RecoveryCheck = () => Promise<Recovery>;

/**
 * Measures the baseline of a load, and returns a check against it.
 *
 * @throws {Error} if the cluster does not become normal even without a fault
 */
export async function prepareRecoveryCheck(cluster: Cluster, load: Load): Promise<RecoveryCheck> {
  await setTimeout(WARM_UP_MS);

  let baseline: Observation = { calls: [], samples: [] };
  const { hasRecovered, description } = await waitUntilNormal(async () => {
    baseline = await observe(cluster, load);
    return findSymptoms(baseline, baseline);
  });
  if (!hasRecovered) {
    throw new Error(`Cannot measure a baseline, because the cluster is ${description}`);
  }

  return () => waitUntilNormal(async () => findSymptoms(await observe(cluster, load), baseline));
}

async function waitUntilNormal(examine: () => Promise<Symptom[]>): Promise<Recovery> {
  const startedAt = performance.now();
  let previous: Symptom[] = [];

  while (performance.now() - startedAt < DEADLINE_MS) {
    const seconds = Math.round((performance.now() - startedAt) / 1000);
    const symptoms = await examine();
    if (symptoms.length === 0) {
      const [last] = previous;
      const when =
        last === undefined ? "at once" : `after ${seconds} s (last: ${last.description})`;
      return { hasRecovered: true, description: `normal under load ${when}` };
    }
    previous = symptoms;
  }

  const lines = previous.map(({ description }) => `\n  ${description}`).join("");
  const description = `NOT normal under load after ${DEADLINE_MS / 1000} s:${lines}`;
  return { hasRecovered: false, description };
}

async function observe({ nodes }: Cluster, load: Load): Promise<Observation> {
  const calls = load.record(SAMPLES_PER_OBSERVATION * SAMPLE_INTERVAL_MS);

  const samples: Promise<Sample>[] = [];
  for (let index = 0; index < SAMPLES_PER_OBSERVATION; index++) {
    // Samples at fixed intervals could each meet the same periodic call, and see a standing queue.
    const delayMs = (index + Math.random()) * SAMPLE_INTERVAL_MS;
    samples.push(...nodes.map((node) => setTimeout(delayMs, node).then(takeSample)));
  }
  return { calls: await calls, samples: await Promise.all(samples) };
}

/** Never rejects. */
async function takeSample({ id, name, client }: NodeProcess): Promise<Sample> {
  const options = { timeoutMs: DEFAULT_TIMEOUT_MS };

  try {
    const gauges = parseGauges(await client.metrics(options));
    const { issues = [] } = await client.readiness(options);
    const { health, members } = await client.ring(options);
    const self = members.find((member) => member.id === id);
    if (self === undefined) {
      return { node: name, error: "it is missing from its own ring" };
    }
    return { node: name, health, issues: [...issues, ...self.issues], tasks: self.tasks, gauges };
  } catch (error) {
    return { node: name, error: String(error) };
  }
}

/** Returns the metrics that have no labels. */
function parseGauges(text: string): Record<string, number> {
  const matches = [...text.matchAll(/^(\w+) (\S+)$/gm)];
  return Object.fromEntries(matches.map(([, name = "", value]) => [name, Number(value)]));
}
