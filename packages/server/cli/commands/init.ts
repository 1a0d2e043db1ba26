import { DndError, hasCode, type InitResult } from "@dnd/api";
import { sleep } from "@dnd/async";
import type { Command } from "commander";
import {
  addClientCommand,
  type ClientFlags,
  createClientFromFlags,
  numberParser,
} from "../client_options.ts";
import { printJson, printLine, printNotice } from "../output/output.ts";

/** Allows for nodes that were started together with this command. */
const INIT_TIMEOUT_MS = 30_000;

const RETRY_INTERVAL_MS = 250;

const parseNodeCount = numberParser(/^[1-9]\d*$/, "a positive integer");

interface InitFlags extends ClientFlags {
  expect?: number;
}

/** Registers `dnd init`. */
export function register(program: Command): void {
  addClientCommand(program, "init", { defaultTimeoutMs: INIT_TIMEOUT_MS })
    .summary("found a cluster of nodes that have seeds")
    .description(
      "found a cluster on the node at --url, once all of its seeds have answered; " +
        "changes nothing if that node or a seed already has a cluster",
    )
    .option("--expect <nodes>", "wait for at least this many nodes in total", parseNodeCount)
    .addHelpText("after", "\nExample: dnd init --expect 3 --url https://10.0.0.7:6080")
    .action(init);
}

async function init(flags: InitFlags): Promise<void> {
  const result = await initOnceStarted(flags);
  const { clusterId } = result;

  if (flags.json) {
    await printJson(result);
  } else if (result.founded) {
    await printLine(`Founded cluster ${clusterId}`);
  } else {
    await printLine(`Cluster ${clusterId} already exists. Nothing was changed`);
  }
}

/** Keeps trying while the node is starting, since a deployment starts both at the same time. */
async function initOnceStarted(flags: InitFlags): Promise<InitResult> {
  const client = createClientFromFlags(flags);
  const deadline = performance.now() + (flags.timeout ?? INIT_TIMEOUT_MS);

  for (let attempt = 1; ; attempt++) {
    try {
      return await client.init({ expect: flags.expect, timeoutMs: deadline - performance.now() });
    } catch (error) {
      if (!mayBeStarting(error) || performance.now() + RETRY_INTERVAL_MS >= deadline) {
        throw error;
      }
      if (attempt === 1 && !flags.json) {
        printNotice(`dnd: ${error.message}. Still trying`);
      }
    }
    await sleep(RETRY_INTERVAL_MS);
  }
}

function mayBeStarting(error: unknown): error is DndError {
  const hadNoEffect = error instanceof DndError && error.outcome === "not-applied";
  return hadNoEffect && hasCode(error, "unreachable", "not-ready");
}
