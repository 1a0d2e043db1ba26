// Finds out whether a peer port accepts the caller's key, with an RPC that is addressed to a node
// id that does not exist. A node verifies the key, the protocol version and the cluster name before
// the id, so the error `wrong-node` proves that all three match, and no handler ever runs.
//
// A mismatch needs positive evidence, because a node that is stopping, or a proxy in front of one
// that is down, also drops connections: either a node's response to an unencrypted RPC, or the TLS
// alert of a server that has neither the offered key nor a certificate.
import { randomBytes } from "node:crypto";
import type { DndError } from "@dnd/api";
import { Keyring } from "@dnd/protocol";
import { isRpcError, RpcClient } from "@dnd/replication";

/**
 * - `other-key`: both sides have keys, but one lacks the other's primary key.
 * - `unencrypted`: the caller has a key, and the node has none.
 * - `encrypted`: the node has a key, and the caller has none.
 */
export type KeyMismatch = "other-key" | "unencrypted" | "encrypted";

export type ProbeResult =
  | { type: "rejection"; error: DndError }
  /** Only a node without a key states its id to a caller that does not match. */
  | { type: "mismatch"; mismatch: KeyMismatch; nodeId?: string }
  | { type: "no-node" };

interface ProbeOptions {
  cluster: string;
  keyring?: Keyring;
  signal: AbortSignal;
}

const NO_NODE = { type: "no-node" } as const;

/** Probes the peer port at `host:port`. A `rejection` means that the key was accepted. */
export async function probePeerPort(address: string, options: ProbeOptions): Promise<ProbeResult> {
  const result = await sendProbe(address, options);
  if (result.type !== "no-node") {
    return result;
  }

  // An encrypted port drops an unencrypted probe, and the reverse. Probe again with the opposite
  // setting, to tell that case from a port without a node.
  if (options.keyring === undefined) {
    const keyring = new Keyring([randomBytes(32)]);
    const { type } = await sendProbe(address, { ...options, keyring });
    return type === "mismatch" ? { type, mismatch: "encrypted" } : NO_NODE;
  }
  const plain = await sendProbe(address, { ...options, keyring: undefined });
  return plain.type === "rejection"
    ? { type: "mismatch", mismatch: "unencrypted", nodeId: plain.error.peer?.nodeId }
    : NO_NODE;
}

async function sendProbe(address: string, options: ProbeOptions): Promise<ProbeResult> {
  const { cluster, keyring, signal } = options;
  const client = new RpcClient({ cluster, id: "probe", psks: keyring?.psks ?? [] });
  const recipient = { id: "no-such-node", address, isAlive: true };

  try {
    await client.send(recipient, { name: "Read", body: new Uint8Array(), signal });
    return NO_NODE;
  } catch (error) {
    if (isRpcError(error)) {
      return { type: "rejection", error };
    }
    // The code is often just EPROTO, so only OpenSSL's message names the alert.
    const isKeyRefused = /alert handshake failure/i.test((error as Error).message);
    return isKeyRefused ? { type: "mismatch", mismatch: "other-key" } : NO_NODE;
  } finally {
    client.close();
  }
}
