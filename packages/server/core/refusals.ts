// The limits for which a node refuses a client. Many applications hide such an error: a cache
// simply stops sharing its large entries. The operator therefore has to learn of it from the node.
import type { DndErrorCode } from "@dnd/api";
import type { Refusal } from "@dnd/resp";

export type Limit = Refusal["limit"];

export const REMEDIES: Record<Limit, string> = {
  "key-size": "Use shorter keys, for example by hashing them",
  "value-size": "Raise --max-value-bytes on every node, or store less under one key",
  "request-size": "Split the request into smaller ones",
  capacity: "Send less at a time, or spread the clients over more nodes",
  execution: "Do less in one script or transaction",
  argument: "Change the application to stay within the limit",
};

export const LIMITS_BY_CODE: Partial<Record<DndErrorCode, Limit>> = {
  "key-too-large": "key-size",
  "value-too-large": "value-size",
  "body-too-large": "request-size",
  "headers-too-large": "request-size",
  "too-many-requests": "capacity",
};
