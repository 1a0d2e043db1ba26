import type { MemberUpdate } from "@dnd/protocol";
import type { ClusterIdentity } from "./discovery/cluster_identity.ts";
import { Disseminator } from "./dissemination/disseminator.ts";
import type { Environment } from "./environment.ts";
import { LocalHealth } from "./failure_detector/local_health.ts";
import { Pinger } from "./failure_detector/pinger.ts";
import { MemberTable } from "./membership/member_table.ts";
import { Membership } from "./membership/membership.ts";
import type { Timing } from "./timing.ts";

/** The state and services that the components of one node share. */
export interface SwimContext {
  readonly cluster: string;
  readonly environment: Environment;
  readonly timing: Timing;
  readonly localHealth: LocalHealth;
  readonly identity: ClusterIdentity;

  /** The member list. Components read it here and change it through `membership`. */
  readonly table: MemberTable;
  readonly membership: Membership;

  /** Sends packets, with pending updates piggybacked on them. */
  readonly disseminator: Disseminator;

  /** Tracks the pings that await an ack. */
  readonly pinger: Pinger;
}

/** Creates the context of a node whose initial state is `self`. */
export function createContext(
  self: MemberUpdate,
  base: Pick<SwimContext, "cluster" | "identity" | "environment" | "timing">,
): SwimContext {
  const localHealth = new LocalHealth();
  const table = new MemberTable(self, base.environment);
  const disseminator = new Disseminator({ ...base, table });
  const membership = new Membership({ ...base, table, localHealth, disseminator });
  const pinger = new Pinger({ ...base, table, disseminator });

  return { ...base, localHealth, table, membership, disseminator, pinger };
}
