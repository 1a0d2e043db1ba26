import type { NodeContext } from "../../context.ts";
import type { Replicas } from "../replicas.ts";
import { type Consistency, needsQuorum } from "./levels.ts";
import { One } from "./one.ts";
import { PreferQuorum } from "./prefer_quorum.ts";
import { Strict } from "./strict.ts";

/** Chooses the policy of a request. */
export function replicasAt(context: NodeContext, consistency: Consistency): Replicas {
  if (consistency.level === "prefer-quorum") {
    return new PreferQuorum(context, consistency);
  }
  return needsQuorum(consistency.level)
    ? new Strict(context, consistency)
    : new One(context, consistency);
}
