// The operations of clients and their failures, in the same terms for every API. The status of a
// response cannot tell: a batch succeeds although its operations fail, and a Redis error may be the
// client's own mistake.
import { type DndErrorCode, HTTP_STATUS_BY_CODE, type ImportResult } from "@dnd/api";
import type { Registry } from "prom-client";
import { registerTotal } from "./instruments.ts";
import { isServerFailure } from "./traffic_history.ts";

/** The totals of one API. Plain numbers spare each request prom-client's lookup of its labels. */
export class OperationCounts {
  total = 0;
  failed = 0;

  record(hasFailed: boolean): void {
    this.add(1, Number(hasFailed));
  }

  add(total: number, failed: number): void {
    this.total += total;
    this.failed += failed;
  }
}

export type OperationMetrics = Record<"http" | "redis" | "embedded", OperationCounts>;

export function registerOperationMetrics(registry: Registry): OperationMetrics {
  const countsByApi = {
    http: new OperationCounts(),
    redis: new OperationCounts(),
    embedded: new OperationCounts(),
  };
  const apis = Object.entries(countsByApi);
  registerTotal(registry, {
    name: "dnd_client_operations_total",
    help: "Number of operations of clients, including each one in a batch",
    label: "api",
    read: () => apis.map(([api, { total }]) => [api, total]),
  });
  registerTotal(registry, {
    name: "dnd_client_operation_failures_total",
    help: "Number of operations of clients that failed through no mistake of the client",
    label: "api",
    read: () => apis.map(([api, { failed }]) => [api, failed]),
  });
  return countsByApi;
}

/** Whether the node has failed to store a valid line. The import then still has a result. */
export function hasImportFailed({ failed }: ImportResult): boolean {
  const statuses: Partial<Record<DndErrorCode, number>> = HTTP_STATUS_BY_CODE;
  return failed.some(({ code }) => isServerFailure(statuses[code] ?? 0));
}
