/**
 * A node of dnd, a leaderless, replicated key-value store, for embedding in a Node.js program.
 *
 * @example
 * ```ts
 * import { createNode } from "@dnd/server";
 *
 * const node = await createNode({ ephemeral: true });
 * await node.put("user1", { name: "Jack" });
 * console.log(await node.get("user1")); // { name: "Jack" }
 * await node.close();
 * ```
 *
 * @module
 */
export {
  type DegradedAnswer,
  DndError,
  type KeyValue,
  type Transaction,
  type TransactionOperation,
} from "@dnd/api";
export { createNode } from "./node/create_node.ts";
export { DndNode } from "./node/dnd_node.ts";
export type { Logger, NodeOptions } from "./options.ts";
