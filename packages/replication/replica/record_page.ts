// Lists the records of transactions for which this replica has a decision (backup/journal.ts).
import { type Messages, ownerOf, RECORD_PREFIX, type RpcResponse } from "@dnd/protocol";
import { versionTime } from "@dnd/store/replica";
import { proposalIn, proposalKey } from "../paxos/registers.ts";
import { type ReplicaContext, replicaStatus, trackCoverage } from "./replica.ts";

const REGISTER_PREFIX = proposalKey(RECORD_PREFIX);

/** Covers one page of the store's scan, which also bounds the size of its decisions. */
export async function listRecords(
  { map, placement, intents }: ReplicaContext,
  { after = RECORD_PREFIX, since }: Messages["ListRecordsRequest"],
): Promise<RpcResponse<"ListRecords">> {
  const covered = trackCoverage(placement);
  const records: string[] = [];
  let nextCursor: string | undefined;

  for await (const page of map.reader.scanInternalEntries(proposalKey(after))) {
    const registers = page.filter(({ key }) => key.startsWith(REGISTER_PREFIX));
    const decided = registers.filter((register) => proposalIn(register).decision !== undefined);
    const keys = decided.map(({ key }) => ownerOf(key));
    const tombstones = await map.reader.readAll(keys, "header");
    decided.forEach(({ key, version }, position) => {
      if (tombstones[position] === undefined || versionTime(version) >= since) {
        records.push(ownerOf(key));
      }
    });

    const last = page.at(-1)?.key;
    if (last !== undefined) {
      nextCursor = last.startsWith(REGISTER_PREFIX) ? ownerOf(last) : undefined;
      break;
    }
  }

  if (intents.held.size > 0) {
    placement.recordIntent(map.clock.latest());
  }
  const { locksUntil } = placement;
  return { records, nextCursor, locksUntil, status: replicaStatus(placement, covered()) };
}

/** Returns the records whose tombstones this replica has. All their entries are on majorities. */
export async function listEndedRecords({ map }: ReplicaContext): Promise<Set<string>> {
  const ended = new Set<string>();
  for await (const page of map.reader.scanInternalEntries(REGISTER_PREFIX)) {
    const registers = page.filter(({ key }) => key.startsWith(REGISTER_PREFIX));
    const keys = registers.map(({ key }) => ownerOf(key));
    const tombstones = await map.reader.readAll(keys, "header");
    tombstones.forEach((tombstone) => tombstone && ended.add(tombstone.key));
    if (registers.length < page.length) {
      break;
    }
  }
  return ended;
}
