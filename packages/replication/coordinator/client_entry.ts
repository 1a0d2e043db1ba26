import { withoutBallot } from "@dnd/store/replica";

/** Returns a record as clients see it. Every record that leaves the replicator passes here. */
export function toClientEntry<T extends { version: string }>(record: T): T {
  const version = withoutBallot(record.version);
  return version === record.version ? record : { ...record, version };
}
