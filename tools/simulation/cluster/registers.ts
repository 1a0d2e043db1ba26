// Checks on the state of consensus: clients never see it, and an idle cluster does not keep it.
import {
  decode,
  type Entry,
  isInternalKey,
  isRecordKey,
  type KeyVersion,
  ownerOf,
} from "@dnd/protocol";
import { versionTime, withoutBallot } from "@dnd/store/replica";
import { invariant } from "../invariant_violation.ts";
import { MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";

/** Every register has expired after this long. */
export const REGISTER_EXPIRY_MS: number = 16 * MINUTE_MS;

const MAX_SHRUNKEN_BYTES = 1_000;

/** Checks a record that a client has received, and returns it. */
export function assertFitForClients<T extends KeyVersion>(record: T): T {
  const { key, version } = record;
  invariant(!isInternalKey(key), `A client saw the register "${key}"`);
  invariant(!isRecordKey(key), `A client saw the record "${key}"`);
  invariant(version === withoutBallot(version), `A client saw the ballot in ${version}`);
  return record;
}

export async function registersOf({ map }: SimulatedNode): Promise<Entry[]> {
  const registers = [];
  for await (const page of map.reader.scanInternalEntries()) {
    registers.push(...page);
  }
  return registers;
}

/** Checks that the disks of the running nodes have no intent of a transaction, after this long. */
export async function assertNoIntents(
  nodes: readonly SimulatedNode[],
  timeoutMs: number,
): Promise<void> {
  const deadline = Date.now() + timeoutMs;
  const findIntents = async (node: SimulatedNode) =>
    (await registersOf(node)).filter(isIntent).map(({ key }) => `"${ownerOf(key)}" on ${node.id}`);

  while (true) {
    const isLastCheck = Date.now() >= deadline;
    const intents = (await Promise.all(nodes.filter(({ isUp }) => isUp).map(findIntents))).flat();
    if (intents.length === 0) {
      return;
    }
    invariant(!isLastCheck, `These keys keep an intent: ${intents.join(", ")}`);
    await sleep(Math.min(SECOND_MS / 2, deadline - Date.now()));
  }
}

/** Checks that the running nodes have no register with a large value, after this long. */
export async function assertRegistersShrink(
  nodes: readonly SimulatedNode[],
  timeoutMs: number = SECOND_MS / 2,
): Promise<void> {
  const deadline = Date.now() + timeoutMs;
  while (await hasLargeRegister(nodes)) {
    invariant(Date.now() < deadline, "A register keeps its values");
    await sleep(timeoutMs / 20);
  }
}

async function hasLargeRegister(nodes: readonly SimulatedNode[]): Promise<boolean> {
  const registers = await Promise.all(nodes.filter(({ isUp }) => isUp).map(registersOf));
  return registers.flat().some(({ value }) => (value?.length ?? 0) > MAX_SHRUNKEN_BYTES);
}

/** A promise is empty, and so decodes as a proposal without an intent. */
function isIntent({ value = new Uint8Array() }: Entry): boolean {
  return decode("Proposal", value).lock !== undefined;
}

/** Lets the current registers expire, and gives the nodes time to notice and to sweep. */
export async function expireRegisters(cluster: SimulatedCluster): Promise<void> {
  cluster.advanceClocks(REGISTER_EXPIRY_MS);
  await sleep(3 * SECOND_MS);
}

/**
 * Checks that no node keeps a register. That takes two sweeps, because the first may have to finish
 * a proposal. A ballot that a wrong clock has dated into the future has not expired yet.
 */
export async function assertRegistersDisappear(cluster: SimulatedCluster): Promise<void> {
  await expireRegisters(cluster);
  await expireRegisters(cluster);

  for (const node of cluster.nodes) {
    const expiredBefore = node.map.clock.now() - REGISTER_EXPIRY_MS + MINUTE_MS;
    const kept = (await registersOf(node)).filter(
      ({ version }) => versionTime(version) < expiredBefore,
    );
    invariant(kept.length === 0, `${node.id} keeps ${kept.map(({ key }) => key).join()}`);
  }
}
