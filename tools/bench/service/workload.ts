// Chooses the commands. The uniform workload uses only the permanent keys of the data set, and the
// realistic one also uses keys that come and go beside them.
import { randomInt } from "node:crypto";
import { CheckedCommands, type Send } from "./checked_commands.ts";
import { Churn } from "./churn.ts";
import {
  countCounters,
  DATABASES,
  randomValueBytes,
  VALUE_BYTES,
  zipfianIndex,
} from "./data_set.ts";
import type { Options } from "./options.ts";

export const MIX = [
  "get",
  "set",
  "get",
  "expire",
  "get",
  "get",
  "set",
  "get",
  "incr",
  "get",
] as const;

const MIXES = {
  mixed: MIX,
  reads: ["set", ...Array<"get">(19).fill("get")],
} as const;

export const CHURN_SHARE = 0.7;

export const WORKLOADS = {
  realistic: { churnShare: CHURN_SHARE, pickIndex: zipfianIndex, valueBytes: randomValueBytes },
  uniform: {
    churnShare: 0,
    pickIndex: (count: number) => randomInt(count),
    valueBytes: () => VALUE_BYTES,
  },
};

/** Sends one command, and checks its reply. */
export type Workload = (sendTo: (database: number) => Send) => Promise<void>;

export function createWorkload({ workload, mix, keys }: Options): Workload {
  const { churnShare, pickIndex, valueBytes } = WORKLOADS[workload];
  const commands = new CheckedCommands();
  const churn = new Churn();
  let sentCount = 0;

  return (sendTo) => {
    if (Math.random() < churnShare) {
      return churn.step(sendTo(DATABASES.churn));
    }

    const command = MIXES[mix][sentCount++ % MIXES[mix].length] as (typeof MIX)[number];
    const index = pickIndex(command === "incr" ? countCounters(keys) : keys);
    return commands[command](sendTo(DATABASES.permanent), index, valueBytes());
  };
}
