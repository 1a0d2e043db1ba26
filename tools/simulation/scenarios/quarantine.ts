// The return of a forgotten member. These scenarios test replica/quarantine.ts of
// @dnd/replication.
import { VersionedMap } from "@dnd/store";
import { invariant } from "../invariant_violation.ts";
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS, sleep } from "../virtual_time.ts";
import { assertStored } from "./assertions.ts";
import { KEY, put, VALUE } from "./fixtures.ts";
import type { Scenario } from "./scenario.ts";

export const QUARANTINE_SCENARIOS: readonly Scenario[] = [
  {
    id: "return-after-grace-period",
    title: "does not let a member resurrect a key whose tombstone was purged in its absence",
    size: 3,
    async run(cluster, [absent, first, second]) {
      await put(first, { key: KEY, w: "all" });
      await absent.stop();
      cluster.removeNode(absent);
      await sleep(10 * SECOND_MS);
      await first.replicator.execute({ op: "delete", key: KEY }, { w: "all" });

      // Eight days pass in one step of all clocks. Tombstones are purged on the next full hour
      // that is at least an hour after the step.
      for (const node of [absent, first, second]) {
        node.clockOffsetMs = 8 * DAY_MS - MINUTE_MS;
      }
      await sleep(HOUR_MS + MINUTE_MS);
      const tombstone = await first.map.reader.read(KEY, "header");
      invariant(tombstone === undefined, "The tombstone was not purged");

      // Anti-entropy starts before the member hears of its removal.
      await cluster.rejoin([absent]);
      await sleep(30 * SECOND_MS);
      assertStored(cluster.nodes, { key: KEY, value: undefined });

      invariant(absent.quarantineDisk !== undefined, `${absent.id} has no quarantine`);
      await using quarantined = await VersionedMap.open(absent.quarantineDisk);
      invariant(quarantined.get(KEY) === VALUE, "The quarantine lacks the outdated value");
    },
  },
];
