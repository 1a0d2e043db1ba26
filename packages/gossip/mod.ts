/**
 * Cluster membership and failure detection for Node.js: SWIM with the Lifeguard extensions, over
 * UDP.
 *
 * @example
 * ```ts
 * import { GossipNode } from "@dnd/gossip";
 *
 * const gossip = new GossipNode({ seeds: ["127.0.0.1:5000"], metadata: { role: "web" } });
 * gossip.on("change", (member) => console.log(member.name, member.state));
 *
 * await gossip.start();
 * console.log(gossip.members());
 * await gossip.stop();
 * ```
 *
 * @module
 */
export { formatHostPort, type HostPort, parseHostPort } from "./net/host_port.ts";
export { type GossipEvents, GossipNode } from "./node/gossip_node.ts";
export type { GossipLogger } from "./node/logger.ts";
export {
  type DepartedMember,
  type GossipMember,
  type MemberStateName,
  memberStates,
  type Metadata,
  type Seed,
} from "./node/member.ts";
export type { GossipOptions } from "./node/options.ts";
export type { ClusterOffer, ForeignNode } from "./swim/environment.ts";
export type { SavedMembership } from "./swim/saved_membership.ts";
export type { Profile } from "./swim/timing.ts";
