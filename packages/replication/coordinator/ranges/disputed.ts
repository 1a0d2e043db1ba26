import { isLive } from "@dnd/store/replica";
import type { NodeContext } from "../../context.ts";
import type { ReadDetail } from "../../replica/replica.ts";
import type { Consistency } from "../exchange/levels.ts";
import { KeyRead } from "../key_read.ts";
import { findRecord, type Found } from "../lookup.ts";
import { repair } from "../read.ts";

/**
 * Decides a key on which the pages of a list or a scan disagree. It has no record if it is
 * absent, deleted or expired. Unlike a read, this repairs no value.
 *
 * A failed delete may have left its tombstone on one replica. If the retry of a prefix delete
 * skipped that key, it would succeed while a quorum of the others still returned the value.
 * `repairsDeletes` therefore writes such a tombstone back.
 */
export async function readDisputed(
  context: NodeContext,
  key: string,
  consistency: Consistency,
  { detail, repairsDeletes }: { detail: ReadDetail; repairsDeletes?: boolean | undefined },
): Promise<Pick<Found, "record" | "isDegraded">> {
  const isAbsent = ({ record }: Found) => !isLive(record, context.map.clock.now());
  const keyRead = new KeyRead(context, key, detail, consistency);
  let found = await findRecord(context, keyRead);
  if (repairsDeletes === true && isAbsent(found)) {
    found = await repair(context, keyRead, found, "as-a-write");
  }
  return { record: isAbsent(found) ? undefined : found.record, isDegraded: found.isDegraded };
}
