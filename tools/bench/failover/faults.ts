import process from "node:process";
import type { NamespaceNetwork } from "@dnd/harness";
import type { Server } from "./systems/system.ts";

interface Target {
  victim: Server;
  network: NamespaceNetwork;
}

/** A fault that applies to the server of any system. */
export interface Fault {
  name: string;
  /** The Markdown label in the results. */
  label: string;
  begin(target: Target): unknown;
  end?(target: Target): unknown;
}

export const FAULTS: readonly Fault[] = [
  {
    name: "kill",
    label: "Killed",
    begin: ({ victim }) => process.kill(victim.pid, "SIGKILL"),
  },
  {
    name: "hang",
    label: "Hung",
    begin: ({ victim }) => process.kill(victim.pid, "SIGSTOP"),
    end: ({ victim }) => process.kill(victim.pid, "SIGCONT"),
  },
  {
    name: "cut",
    label: "Cut off from its peers",
    begin: ({ victim, network }) => network.degrade(victim.host, { lossRate: 1, traffic: "peers" }),
    end: ({ victim, network }) => network.restore(victim.host),
  },
];
