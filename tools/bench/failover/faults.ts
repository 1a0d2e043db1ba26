import process from "node:process";
import { setTimeout } from "node:timers/promises";
import type { LinkConditions, NamespaceNetwork } from "@dnd/harness";
import type { Server } from "./systems/system.ts";

/** A pause outlasts the timeouts of up to one second that the tuned systems have. */
const STUTTER = { pauseMs: 1300, runMs: 700 };

interface Strike {
  victim: Server;
  network: NamespaceNetwork;
  durationMs: number;
}

/** A fault that applies to the server of any system. */
export interface Fault {
  name: string;
  /** The Markdown label in the results. */
  label: string;
  /** Resolves when the fault is over. A server that was killed stays down. */
  inject(strike: Strike): Promise<void>;
}

export const DEAD_MACHINE: Fault = { name: "dead", label: "A dead machine", inject: powerOff };

export const FAULTS: readonly Fault[] = [
  { name: "kill", label: "Killed", inject: kill },
  { name: "hang", label: "Hung", inject: hang },
  DEAD_MACHINE,
  {
    name: "cut",
    label: "Cut off from its peers",
    inject: (strike) => degradeLink(strike, { lossRate: 1, traffic: "peers" }),
  },
  { name: "stutter", label: "Stuttering", inject: stutter },
  {
    name: "loss",
    label: "Losing 30% of its packets",
    inject: (strike) => degradeLink(strike, { lossRate: 0.3, traffic: "all" }),
  },
];

async function kill({ victim, durationMs }: Strike): Promise<void> {
  process.kill(victim.pid, "SIGKILL");
  await setTimeout(durationMs);
}

async function hang({ victim, durationMs }: Strike): Promise<void> {
  process.kill(victim.pid, "SIGSTOP");
  await setTimeout(durationMs);
  process.kill(victim.pid, "SIGCONT");
}

/** Drops the packets first, or the victim's kernel would report the end of its connections. */
async function powerOff(strike: Strike): Promise<void> {
  const { victim, network } = strike;
  await network.degrade(victim.host, { lossRate: 1, traffic: "all" });
  await kill(strike);
  await network.restore(victim.host);
}

async function stutter(strike: Strike): Promise<void> {
  const endsAt = performance.now() + strike.durationMs;
  const atMost = (durationMs: number) =>
    Math.max(0, Math.min(durationMs, endsAt - performance.now()));

  while (performance.now() < endsAt) {
    await hang({ ...strike, durationMs: atMost(STUTTER.pauseMs) });
    await setTimeout(atMost(STUTTER.runMs));
  }
}

async function degradeLink(
  { victim, network, durationMs }: Strike,
  conditions: LinkConditions,
): Promise<void> {
  await network.degrade(victim.host, conditions);
  await setTimeout(durationMs);
  await network.restore(victim.host);
}
