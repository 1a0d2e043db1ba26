// Steps and observations that many scenarios share.
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { AdminApi, BatchOperation, IssueCode, RingMember } from "@dnd/client";
import { eventually, GENEROUS_TIMEOUT, type NodeProcess } from "@dnd/harness";
import { expect } from "chai";

/** The body of an HTTP error response. */
interface Problem {
  status: number;
  code: string;
  outcome?: string;
}

/** Returns the keys `key0`, `key1` and so on, in the order in which a node lists them. */
export function generateKeys(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `key${index}`).sort();
}

/** Writes up to 1,000 keys to an empty cluster, and waits until all replicas have stored them. */
export async function populate({ client }: NodeProcess, keys: readonly string[]): Promise<void> {
  await client.batch(keys.map((key): BatchOperation => ({ op: "put", key, value: key })));

  await eventually(async () => {
    const { members, owners } = await client.ring();
    const replicasPerKey = owners[0]?.length ?? 0;
    const storedKeys = members.reduce((sum, member) => sum + (member.keys ?? 0), 0);

    expect(storedKeys, "the keys on all replicas").to.equal(keys.length * replicasPerKey);
  });
}

/** Lists all keys of the cluster, with this node as the coordinator. */
export async function listKeys({ client }: NodeProcess, r?: "one"): Promise<string[]> {
  const keys: string[] = [];
  for await (const { key } of client.entries({ r })) {
    keys.push(key);
  }
  return keys;
}

/**
 * Asserts that each of the nodes lists exactly these keys, by default and at the level `one`. A
 * quorum alone would hide a replica that has other keys.
 */
export async function expectKeys(
  nodes: readonly NodeProcess[],
  keys: readonly string[],
): Promise<void> {
  for (const node of nodes) {
    expect(await listKeys(node, "one"), `the list of ${node.name} at one`).to.deep.equal(keys);
    expect(await listKeys(node), `the default list of ${node.name}`).to.deep.equal(keys);
  }
}

/** Returns the codes of the issues that a node's readiness lists. */
export async function readinessIssues({ client }: NodeProcess): Promise<IssueCode[]> {
  const { issues = [] } = await client.readiness();
  return issues.map(({ code }) => code);
}

/** Returns one member's status as a node reports it. */
export async function memberStatus(api: AdminApi, name: string): Promise<RingMember> {
  const { members } = await api.ring(GENEROUS_TIMEOUT);
  const member = members.find((candidate) => candidate.name === name);
  if (member === undefined) {
    throw new Error(`The ring has no member named ${name}`);
  }
  return member;
}

/**
 * Sends a write that only the coordinator times out. A client with a short timeout would race the
 * coordinator, and could give up before the request had even been received.
 *
 * @returns the error, or undefined if the write succeeded
 */
export async function putWithShortTimeout(
  { url }: NodeProcess,
  write: { key: string; value: string; w?: string; headers?: Record<string, string> },
): Promise<Problem | undefined> {
  const { key, value, w = "one", headers } = write;
  const response = await fetch(`${url}/kv/${key}?w=${w}&timeout=500ms`, {
    method: "PUT",
    headers: { "content-type": "application/json", ...headers },
    body: JSON.stringify(value),
  });

  return response.ok ? undefined : ((await response.json()) as Problem);
}

/** Scrapes a node, and returns the value of each series by its name and labels. */
export async function scrapeMetrics(api: AdminApi): Promise<Record<string, number>> {
  const samples = (await api.metrics()).matchAll(/^(\w.*) (\S+)$/gm);
  return Object.fromEntries([...samples].map(([, series = "", value]) => [series, Number(value)]));
}

export function quarantineDirectories({ dataDir }: NodeProcess): string[] {
  const names = readdirSync(dataDir).filter((name) => name.startsWith("quarantine-"));
  return names.map((name) => join(dataDir, name));
}

/** A crashed node need not notice the loss of its last 100 ms. This outlasts them generously. */
export function outlastWitnessLag(): Promise<void> {
  return setTimeout(500);
}
