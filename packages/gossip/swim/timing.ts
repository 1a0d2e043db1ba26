/** A timing preset: `local` for one machine, `lan` for a data centre, `wan` for several regions. */
export type Profile = "local" | "lan" | "wan";

/** The protocol's timing parameters. */
export interface Timing {
  /** SWIM's protocol period: a node probes one member per interval. */
  readonly probeIntervalMs: number;

  /** The bounds of the probe timeout, which otherwise follows the measured round-trip times. */
  readonly minProbeTimeoutMs: number;
  readonly maxProbeTimeoutMs: number;

  /** The time between gossip ticks while there are updates to disseminate. */
  readonly gossipIntervalMs: number;

  /** The minimum suspicion timeout, in probe intervals, in a cluster of up to ten members. */
  readonly suspicionMultiplier: number;
}

export const TIMINGS: Readonly<Record<Profile, Timing>> = {
  local: {
    probeIntervalMs: 200,
    minProbeTimeoutMs: 50,
    maxProbeTimeoutMs: 100,
    gossipIntervalMs: 50,
    suspicionMultiplier: 5,
  },
  lan: {
    probeIntervalMs: 1_000,
    minProbeTimeoutMs: 100,
    maxProbeTimeoutMs: 500,
    gossipIntervalMs: 200,
    suspicionMultiplier: 1.25,
  },
  wan: {
    probeIntervalMs: 3_000,
    minProbeTimeoutMs: 300,
    maxProbeTimeoutMs: 2_000,
    gossipIntervalMs: 500,
    suspicionMultiplier: 2,
  },
};
