// How an exchange has ended.
import type { ReplicaResponse } from "../../replica/replica.ts";

export interface Outcome<T = ReplicaResponse> {
  responses: T[];
  /** The ids of the members that have responded, in the same order. */
  memberIds: string[];
  /** How many were required. */
  required: number;
  reachedQuorum: boolean;
  /** Whether the caller may go on: with a quorum, or degraded, even without a response. */
  isAccepted: boolean;
  /** The error of this node's own replica, if that has failed. */
  localError: Error | undefined;
  /** Names the replicas that did not count, each with the reason. Empty if it is accepted. */
  shortfall: string;
  /** The code with which to report a missed quorum. */
  errorCode: "quorum-unavailable" | "storage-full";
}

export function countInSync(responses: readonly ReplicaResponse[]): number {
  return responses.reduce((count, { isInSync }) => count + Number(isInSync), 0);
}
