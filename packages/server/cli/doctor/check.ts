import { type Keyring, PROTOCOL_REVISION, type RpcName } from "@dnd/protocol";

/** How long each check waits for the node. An encrypted call takes four round trips. */
export const CHECK_TIMEOUT_MS = 4000;

/** Both the TCP check and the UDP check can detect this failure. */
export const UNSUPPORTED_VERSION = `The node does not support protocol revision ${PROTOCOL_REVISION}. Run the same dnd release`;

/** The result of one check. `dnd doctor --json` prints an array of these. */
export interface CheckResult {
  check: "name" | "TCP" | "UDP" | "clock" | "size" | "MTU" | "cluster" | "peers";
  isOk: boolean;
  /** What was observed and, after a failure, how to fix it. */
  detail: string;
}

/** The settings with which a node on this machine would try to join. */
export interface CheckOptions {
  cluster: string;
  keyring?: Keyring;
}

/** Sends an encoded request to the node, and resolves to the encoded response. */
export type CallNode = (name: RpcName, body: Uint8Array, timeoutMs: number) => Promise<Uint8Array>;

export function passed(check: CheckResult["check"], detail: string): CheckResult {
  return { check, isOk: true, detail };
}

export function failed(check: CheckResult["check"], detail: string): CheckResult {
  return { check, isOk: false, detail };
}
