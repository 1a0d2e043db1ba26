import type { GossipNode } from "@dnd/gossip";
import type { Logger } from "../../options.ts";

const CLOCK_SKEW_WARNING_MS = 1_000;

/** Logs when a peer changes its state, stalls or has a skewed clock. Ignores metadata changes. */
export function logMemberChanges(gossip: GossipNode, logger: Logger): void {
  const lastStatusById = new Map(gossip.members().map(({ id }) => [id, ""]));

  gossip.on("change", ({ id, name, address, state, stalled, self, clockOffsetMs = 0 }) => {
    const hasClockSkew = Math.abs(clockOffsetMs) > CLOCK_SKEW_WARNING_MS;
    const status = JSON.stringify({ state, stalled, hasClockSkew });
    if (self || lastStatusById.get(id) === status) {
      return;
    }

    // A new node receives the tombstones of all earlier members, which are not news.
    if (state !== "left" && state !== "forgotten") {
      lastStatusById.set(id, status);
    } else if (!lastStatusById.delete(id)) {
      return;
    }

    const fields = { id, name, address };
    if (state === "suspect" || state === "dead") {
      logger.warn(fields, `${name} is ${state}`);
    } else if (stalled) {
      logger.warn(fields, `${name} is stalled: its main thread is blocked`);
    } else {
      logger.info(fields, state === "left" ? `${name} has left` : `${name} is ${state}`);
    }

    if (hasClockSkew) {
      const seconds = Math.round(Math.abs(clockOffsetMs) / 1000);
      const direction = clockOffsetMs > 0 ? "ahead of" : "behind";
      logger.warn(
        { ...fields, clockOffsetMs },
        `clock skew: ${name} is ${seconds} s ${direction} this node`,
      );
    }
  });
}
