import { DndError } from "@dnd/api";
import { isLive } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import { type KeyRecord, type ReadDetail, toEntry } from "../../replica/replica.ts";
import { KeyRead, newestResponse } from "../key_read.ts";
import { type Consistency, needsQuorum } from "../levels.ts";
import { lookUpOne } from "../one/read.ts";
import { isUnanimous, lookUpQuorum } from "../quorum/read.ts";
import { readRepair } from "../quorum/read_repair.ts";

/**
 * Decides a key on which the pages of a list or a scan disagree. Resolves to undefined if it is
 * absent, deleted or expired. Unlike a read, it repairs no value.
 *
 * A failed delete may have left its tombstone on one replica. If the retry of a prefix delete
 * skipped that key, it would succeed while a quorum of the others still returned the value.
 * `repairsDeletes` therefore writes such a tombstone back.
 */
export async function readDisputed(
  context: NodeContext,
  key: string,
  consistency: Consistency,
  { detail, repairsDeletes }: { detail: ReadDetail; repairsDeletes: boolean | undefined },
): Promise<KeyRecord | undefined> {
  const { level, signal } = consistency;
  const keyRead = new KeyRead(context, key, detail);
  const isAbsent = (record: KeyRecord) => !isLive(record, context.map.clock.now());

  while (true) {
    const responses = needsQuorum(level)
      ? await lookUpQuorum(context, keyRead, consistency)
      : await lookUpOne(context, keyRead, { signal });
    if (!responses.some(({ isInSync }) => isInSync)) {
      const reason = `no in-sync replica of partition ${keyRead.partition} is reachable`;
      throw new DndError("not-ready", `Cannot list: ${reason}`);
    }

    const { record, memberId } = newestResponse(context, responses);
    if (record === undefined) {
      return undefined;
    }

    const mayRepair = repairsDeletes === true && needsQuorum(level) && !consistency.isDegraded;
    const needsRepair = (found: KeyRecord) =>
      mayRepair && isAbsent(found) && !isUnanimous(responses, found);
    const newest =
      (needsRepair(record) ? undefined : keyRead.answerFrom(record)) ??
      (await keyRead.load(record, memberId, signal));
    if (newest === undefined) {
      continue;
    }

    if (needsRepair(newest)) {
      await readRepair(context, toEntry(newest), consistency);
    }
    return isAbsent(newest) ? undefined : newest;
  }
}
