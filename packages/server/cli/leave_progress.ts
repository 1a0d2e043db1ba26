// The progress of `dnd leave`. The other members copy the node's keys, which takes most of the
// time. The node then hands off its partitions, and purges them.
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import type { RingMember, TaskProgress } from "@dnd/api";
import type { Client } from "@dnd/client";
import { describeTask } from "@dnd/dashboard";
import { describeIssues } from "./health.ts";
import { escapeControls } from "./output/escape.ts";

const CLEAR_LINE = "\r\u001b[K";

const TERMINAL_INTERVAL_MS = 1_000;
const LOG_INTERVAL_MS = 30_000;

/** Combines the tasks of all members into the current step of a leave. */
export class LeaveProgress {
  readonly #nodeId: string;
  /** By member id. A copy that has ended stays, or the sum would go backwards. */
  readonly #copies = new Map<string, TaskProgress>();

  /** The keys of the copies that a later copy of the same member has replaced. */
  #earlierKeys = 0;

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
  }

  update(
    members: readonly Pick<RingMember, "id" | "inSync" | "tasks">[],
  ): TaskProgress | undefined {
    let isCopying = false;
    for (const { id, inSync, tasks } of members.filter(({ id }) => id !== this.#nodeId)) {
      const copy = tasks.find(({ kind }) => kind === "copy");
      const previous = this.#copies.get(id);
      if (copy !== undefined) {
        if (previous !== undefined && copy.done < previous.done) {
          this.#earlierKeys += previous.done;
        }
        this.#copies.set(id, copy);
        isCopying = true;
      } else if (previous !== undefined && inSync !== null) {
        this.#copies.set(id, { kind: "copy", done: previous.done, total: previous.done });
      }
    }

    if (isCopying) {
      const copies = [...this.#copies.values()];
      const etasMs = copies.flatMap(({ etaMs }) => etaMs ?? []);
      return {
        kind: "copy",
        done: copies.reduce((sum, { done }) => sum + done, this.#earlierKeys),
        total: copies.reduce((sum, { total }) => sum + total, this.#earlierKeys),
        etaMs: etasMs.length > 0 ? Math.max(...etasMs) : undefined,
      };
    }

    const fileCopy = members
      .flatMap(({ tasks }) => tasks)
      .find(({ kind }) => kind === "download" || kind === "install");
    if (fileCopy !== undefined) {
      return fileCopy;
    }

    const own = members.find(({ id }) => id === this.#nodeId)?.tasks ?? [];
    return own.find(({ kind }) => kind === "handoff") ?? own.find(({ kind }) => kind === "purge");
  }
}

/** Writes the progress and any stalls to standard error, until the signal aborts. */
export async function showLeaveProgress(
  client: Client,
  { nodeId, signal }: { nodeId: string; signal: AbortSignal },
): Promise<void> {
  const { stderr } = process;
  const progress = new LeaveProgress(nodeId);
  const clearLine = stderr.isTTY ? CLEAR_LINE : "";
  signal.addEventListener("abort", () => stderr.write(clearLine));
  let lastStalls: string[] = [];

  while (!signal.aborted) {
    let members: RingMember[];
    try {
      await setTimeout(stderr.isTTY ? TERMINAL_INTERVAL_MS : LOG_INTERVAL_MS, undefined, {
        signal,
      });
      ({ members } = await client.ring({ signal }));
    } catch {
      // Polls fail once the node has stopped. The `leave` request itself reports real errors.
      continue;
    }

    const stalls = describeIssues(members, "transfer-stalled");
    for (const stall of stalls.filter((each) => !lastStalls.includes(each))) {
      stderr.write(`${clearLine}dnd: Warning: ${escapeControls(stall)}\n`);
    }
    lastStalls = stalls;

    const step = progress.update(members);
    if (step !== undefined) {
      const line = escapeControls(`Leaving: ${describeTask(step)}`);
      stderr.write(`${clearLine}${line}${stderr.isTTY ? "" : "\n"}`);
    }
  }
}
