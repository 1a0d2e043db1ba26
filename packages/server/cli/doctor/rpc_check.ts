// Checks a node's peer port over TCP, in two steps.
//
// A plain HTTP request comes first. The peer port speaks plain HTTP without keys and TLS with them,
// so the outcome shows whether the port is open and whether the node expects encryption.
//
// The second step is an RPC addressed to a node id that does not exist. A node verifies the key,
// the protocol version and the cluster name before the id, so the error `wrong-node` proves that
// all three match, and no handler ever runs.
import { get, type IncomingMessage } from "node:http";
import type { DndError } from "@dnd/api";
import { isRpcError, PeerClient } from "@dnd/replication";
import {
  CHECK_TIMEOUT_MS,
  type CheckOptions,
  type CheckResult,
  failed,
  passed,
  UNSUPPORTED_VERSION,
} from "./check.ts";

/** How a port responds to an unencrypted HTTP request. */
type PortState = "refused" | "unreachable" | "http-api" | "plain-http" | "encrypted";

const NOT_A_NODE = "The server is not a dnd node. Check the address";

/** Checks that the node at `address` (`host:port`) would accept RPCs from this machine. */
export async function checkRpc(address: string, options: CheckOptions): Promise<CheckResult> {
  const hasKey = options.keyring !== undefined;
  const portState = await probePort(address);

  if (portState === "refused") {
    return failed("TCP", "Connection refused. Check that the node is running at this address");
  }
  if (portState === "unreachable") {
    return failed("TCP", "No response. Check the address, and open the port in the firewalls");
  }
  if (portState === "http-api") {
    return failed("TCP", "This is the HTTP API port. Use the peer port (default: 5000)");
  }
  if (portState === "plain-http" && hasKey) {
    return failed("TCP", "The node has no keys. Omit --key-file, or start the node with it");
  }
  if (portState === "encrypted" && !hasKey) {
    return failed("TCP", "The node requires encryption. Pass its keys with --key-file");
  }

  return sendProbeRpc(address, options);
}

async function probePort(address: string): Promise<PortState> {
  const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);

  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get(`http://${address}/health`, { signal }, resolve).on("error", reject);
    });
    response.destroy();
    return response.headers["dnd-node"] === undefined ? "plain-http" : "http-api";
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ECONNREFUSED") {
      return "refused";
    }
    if (signal.aborted || code === "EHOSTUNREACH" || code === "ENETUNREACH") {
      return "unreachable";
    }
    // A TLS server drops a connection that does not begin with a handshake.
    return "encrypted";
  }
}

async function sendProbeRpc(address: string, options: CheckOptions): Promise<CheckResult> {
  const { cluster, keyring } = options;
  const client = new PeerClient({ cluster, id: "doctor", psks: keyring?.psks ?? [] });
  const recipient = { id: "no-such-node", address, isAlive: true };

  try {
    const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);
    await client.send(recipient, { name: "Read", body: new Uint8Array(), signal });
    return failed("TCP", NOT_A_NODE);
  } catch (error) {
    if (isRpcError(error)) {
      return interpretRejection(error, options);
    }
    // Without a well-formed response, either the TLS handshake failed or this is another server.
    return keyring === undefined
      ? failed("TCP", NOT_A_NODE)
      : failed("TCP", "The node uses a different key. Give both sides the same --key-file");
  } finally {
    client.close();
  }
}

function interpretRejection(error: DndError, { keyring }: CheckOptions): CheckResult {
  switch (error.code) {
    case "wrong-node":
      return passed(
        "TCP",
        keyring === undefined ? "The node accepts RPCs" : "The node accepts RPCs with this key",
      );
    case "wrong-cluster":
      return failed(
        "TCP",
        `The node is in cluster "${error.peer?.cluster}". Pass it with --cluster`,
      );
    case "unsupported-version":
      return failed("TCP", UNSUPPORTED_VERSION);
    default:
      return failed("TCP", `The node rejected the RPC (${error.code}): ${error.message}`);
  }
}
