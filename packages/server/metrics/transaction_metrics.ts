// Transactions across keys. The names of these metrics call an intent a lock.
import { Counter, type Registry } from "prom-client";
import type { Core } from "../core/core.ts";
import { registerGauge, registerLabelledCounter } from "./instruments.ts";

export function registerTransactionMetrics(registry: Registry, { replicator }: Core): void {
  const commits = new Counter({
    name: "dnd_transaction_commits_total",
    help: "Number of transactions coordinated by this node that have changed their keys",
    registers: [registry],
  });
  replicator.events.on("transactionCommit", () => commits.inc());

  const conflicts = new Counter({
    name: "dnd_transaction_conflicts_total",
    help: "Number of times that this node has restarted a transaction because of a competitor",
    registers: [registry],
  });
  replicator.events.on("transactionConflict", () => conflicts.inc());

  const settled = registerLabelledCounter(registry, {
    name: "dnd_transactions_settled_total",
    help:
      "Number of transactions that this node has committed or aborted in place of a coordinator " +
      "that was slow or had failed",
    label: "outcome",
    values: ["committed", "aborted"],
  });
  replicator.events.on("transactionSettled", (outcome) => settled.inc({ outcome }));

  registerGauge(registry, {
    name: "dnd_transaction_oldest_lock_age_seconds",
    help: "Age of the oldest lock that a transaction has on this node, or 0 if there is none",
    read: () => replicator.status.oldestTransactionLockAgeMs / 1000,
  });
}
