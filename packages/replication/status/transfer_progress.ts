// Shows the pending partitions as tasks, and notices when their transfer has stalled.
//
// A count of partitions can stand still for a long time while all is well: a bootstrap waits for
// the bulk copy, a handoff for the bootstrap of another member, and any repair for hints. A node
// has therefore stalled only if neither its own transfers advance, nor the work that they wait for.
import type { Issue, TaskProgress } from "@dnd/api";
import { clearInterval, performance, setInterval, type Task } from "@dnd/async";
import type { NodeContext } from "../context.ts";
import { localIssues } from "./diagnostics.ts";
import { RPC_TIMEOUT_MS } from "../link/link.ts";
import { displayName, type Peer } from "../peer.ts";
import { fetchStatus, toMemberReplicas } from "../peers/peer_status.ts";
import { ALL_PARTITIONS } from "../placement/partition_set.ts";
import { needsTransfer } from "../rebalance/attempt.ts";
import { RPCS } from "../rpc/catalog.ts";
import { publicReason } from "../rpc/transport.ts";

const CHECK_INTERVAL_MS = 15_000;

/**
 * How many checks without progress, spanning a minute, indicate a stall. Counting checks instead of
 * elapsed time keeps a pause of the process from looking like a stall.
 */
const IDLE_CHECKS_BEFORE_STALL = 5;

const PARTITION_KINDS = ["bootstrap", "catch-up", "handoff"] as const;
type PartitionKind = (typeof PARTITION_KINDS)[number];

const TRANSFER_KINDS: readonly string[] = [
  ...PARTITION_KINDS,
  "copy",
  "download",
  "install",
  "purge",
];

/** Whether the work on which the transfers depend is advancing, and if not, the known cause. */
interface Finding {
  isAdvancing: boolean;
  cause?: string | undefined;
}

export class TransferProgress {
  readonly #context: NodeContext;
  readonly #pending = new Map<PartitionKind, { task: Task; partitions: Set<number> }>();
  readonly #timer: NodeJS.Timeout;
  /** What has happened since the last check. */
  #period = { startedAt: performance.now(), hasNewCycle: false, hasRepaired: false };
  #idleChecks = 0;
  #cause: string | undefined;

  constructor(context: NodeContext) {
    this.#context = context;
    context.events.on("rpc", ({ name, error }) => {
      this.#period.hasRepaired ||= error === undefined && RPCS[name].priority === "paced";
    });
    context.events.on("entriesRepaired", () => (this.#period.hasRepaired = true));
    this.#timer = setInterval(() => {
      this.#check().catch((error: Error) => context.events.emit("syncFailure", { error }));
    }, CHECK_INTERVAL_MS).unref();
  }

  /** Updates the tasks from the states of the partitions. */
  startCycle(): void {
    this.#period.hasNewCycle = true;
    const byKind = Map.groupBy(ALL_PARTITIONS, (partition) => this.#kindOf(partition));

    for (const kind of PARTITION_KINDS) {
      const partitions = new Set(byKind.get(kind));
      const previous = this.#pending.get(kind);
      const finished = [...(previous?.partitions ?? [])].filter((each) => !partitions.has(each));
      if (finished.length > 0) {
        this.#idleChecks = 0;
      }

      if (partitions.size === 0) {
        previous?.task.end();
        this.#pending.delete(kind);
      } else {
        const task = previous?.task ?? this.#context.tasks.start(kind, partitions.size);
        task.advance(finished.length);
        task.total = task.done + partitions.size;
        this.#pending.set(kind, { task, partitions });
      }
    }
  }

  /**
   * Returns an issue if the transfers have stalled.
   *
   * @param cycleIssues the maintenance loop's issues, the first of which may be named as the cause
   */
  issues(cycleIssues: readonly Issue[]): Issue[] {
    const tasks = this.#tasks;
    if (this.#idleChecks < IDLE_CHECKS_BEFORE_STALL || tasks.length === 0) {
      return [];
    }

    const error = tasks.find((task) => task.error !== undefined)?.error;
    const usualCause = tasks.some(({ kind }) => kind === "download")
      ? "A peer's files are not arriving, or cannot be stored"
      : "Too few replicas are reachable and in sync";
    const cause =
      this.#cause ??
      cycleIssues[0]?.message ??
      (error === undefined ? usualCause : publicReason(error));
    const kinds = [...new Set(tasks.map(({ kind }) => kind))].join(", ");
    const message = `The transfer (${kinds}) has not advanced for over a minute: ${cause}`;
    return [{ code: "transfer-stalled", message }];
  }

  close(): void {
    clearInterval(this.#timer);
    this.#pending.forEach(({ task }) => task.end());
    this.#pending.clear();
  }

  get #tasks(): Task[] {
    return this.#context.tasks.running.filter(({ kind }) => TRANSFER_KINDS.includes(kind));
  }

  #kindOf(partition: number): PartitionKind | undefined {
    const { map, placement } = this.#context;
    const state = placement.states.stateOf(partition);
    if (!needsTransfer(this.#context, partition)) {
      return state === "lagging" ? "catch-up" : undefined;
    }
    if (placement.shouldReplicate(partition)) {
      return "bootstrap";
    }

    // Do not show a handoff for an absent partition while the digests are being rebuilt. Until
    // then, `needsTransfer` assumes that every partition has data, although most have none.
    const isUnknown = state === "absent" && map.digests === undefined;
    return isUnknown || placement.states.isPurging(partition) ? undefined : "handoff";
  }

  async #check(): Promise<void> {
    const { map } = this.#context;
    const { startedAt, hasNewCycle, hasRepaired } = this.#period;
    this.#period = { startedAt: performance.now(), hasNewCycle: false, hasRepaired: false };

    const tasks = this.#tasks;
    const hasAdvanced = tasks.some(({ done, advancedAt }) => done > 0 && advancedAt >= startedAt);
    if (tasks.length === 0 || hasAdvanced) {
      this.#idleChecks = 0;
      return;
    }

    // Skip this check during a long cycle that is still repairing, because partitions finish only
    // when it ends. Do not reset the idle count, or routine anti-entropy would hide every stall.
    const isInLongCycle = hasRepaired && !hasNewCycle;
    const isRebuildingDigests = map.digests === undefined && map.digestsError === undefined;
    if (isInLongCycle || isRebuildingDigests) {
      return;
    }

    const { isAdvancing, cause } = await this.#investigate();
    this.#idleChecks = isAdvancing ? 0 : this.#idleChecks + 1;
    this.#cause = cause;
  }

  async #investigate(): Promise<Finding> {
    const { placement, tasks } = this.#context;
    const peerFindings = await Promise.all(placement.livePeers.map((peer) => this.#ask(peer)));
    if (isDeliveringHints(tasks.progress) || peerFindings.some((each) => each.isAdvancing)) {
      return { isAdvancing: true };
    }

    const issues = await localIssues(this.#context);
    const localCause = issues.find(({ code }) => code !== "too-few-members")?.message;
    const peerCause = peerFindings.find(({ cause }) => cause !== undefined)?.cause;
    return { isAdvancing: false, cause: localCause ?? peerCause };
  }

  async #ask(peer: Peer): Promise<Finding> {
    const shared = [...this.#pending.values()]
      .flatMap(({ partitions }) => [...partitions])
      .filter((partition) => this.#context.placement.preferenceList(partition).includes(peer.id));
    const status =
      shared.length > 0 ? await fetchStatus(this.#context, peer, RPC_TIMEOUT_MS) : undefined;
    if (status === undefined) {
      return { isAdvancing: false };
    }

    const { inSync, isWritable } = toMemberReplicas(status);
    if (!isWritable) {
      return { isAdvancing: false, cause: `The disk of ${displayName(peer)} is full or stalled` };
    }

    // Count a peer's bootstrap as progress only if this node is not bootstrapping itself. Two
    // stalled nodes could otherwise each wait for the other, and neither would report the stall.
    const awaitsPeerBootstrap =
      !this.#pending.has("bootstrap") && shared.some((each) => !inSync.has(each));
    if (!awaitsPeerBootstrap) {
      return { isAdvancing: isDeliveringHints(status.tasks) };
    }

    const isBootstrapping = status.tasks.some(({ kind }) => kind === "bootstrap");
    const hasStalled = status.issues.some(({ code }) => code === "transfer-stalled");
    const cause = `${displayName(peer)} has not finished its bootstrap`;
    return { isAdvancing: isBootstrapping && !hasStalled, cause };
  }
}

function isDeliveringHints(tasks: readonly TaskProgress[]): boolean {
  return tasks.some(({ kind, etaMs }) => kind === "hints" && etaMs !== undefined);
}
