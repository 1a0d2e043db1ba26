import { type NodeContext, replicaOf } from "../../context.ts";
import { majorityOf } from "./levels.ts";

/**
 * Chooses just enough replicas for a quorum: this node if it is a replica, then the responsive
 * peers that follow it in the order of ids. Different coordinators thus prefer different peers,
 * which spreads the load, while each coordinator always uses the same ones, so that its reads can
 * be batched. Slow peers come last.
 *
 * @returns undefined if too few replicas are responsive
 */
export function chooseQuorum(
  context: NodeContext,
  ids: readonly string[],
  required: number,
): string[] | undefined {
  const selfId = context.placement.self.id;
  const size = Math.max(required, majorityOf(ids.length));
  const start = Math.max(
    0,
    ids.findIndex((id) => id >= selfId),
  );

  const chosen: string[] = [];
  const slow: string[] = [];
  for (let offset = 0; offset < ids.length && chosen.length < size; offset++) {
    const id = ids[(start + offset) % ids.length] as string;
    const health = replicaOf(context, id)?.health;
    if (health === "healthy") {
      chosen.push(id);
    } else if (health === "slow") {
      slow.push(id);
    }
  }

  chosen.push(...slow.slice(0, size - chosen.length));
  return chosen.length < size ? undefined : chosen;
}
