// The peer port carries all traffic between nodes: gossip over UDP and RPCs over TCP. Both use the
// same port number, so one address identifies a node.
import { DndError, invalidArgument } from "@dnd/api";
import { abortAfter } from "@dnd/async";
import { GossipNode, type GossipOptions } from "@dnd/gossip";
import type { RpcClient, RpcServer } from "@dnd/replication";
import { bindError, defaultNodeName } from "../../addresses.ts";
import type { NodeState } from "../node_state.ts";

const MAX_BIND_ATTEMPTS = 10;
const DUPLICATE_PROBE_TIMEOUT_MS = 1_000;

/**
 * Binds the RPC server, and starts gossip on the same port number.
 *
 * @throws {DndError} with the system's error code, such as `EADDRINUSE`, or `invalid-argument` if
 *   gossip rejects its options
 */
export async function bindPeerPort(server: RpcServer, options: GossipOptions): Promise<GossipNode> {
  const { port: requestedPort = 0, address = "127.0.0.1" } = options;

  for (let attempt = 1; ; attempt++) {
    try {
      const port = await server.listen(requestedPort, address);
      const name = options.name ?? defaultNodeName(port);
      const gossip = new GossipNode({ ...options, port, name });
      await gossip.start();
      return gossip;
    } catch (error) {
      await server.close();

      const { code, message } = error as NodeJS.ErrnoException;
      // A port that the system picked because it is free for TCP may still be in use for UDP.
      if (code === "EADDRINUSE" && requestedPort === 0 && attempt < MAX_BIND_ATTEMPTS) {
        continue;
      }
      if (code === undefined) {
        throw invalidArgument(message, error);
      }

      throw bindError(error as Error, requestedPort, address);
    }
  }
}

/**
 * Detects a cloned data directory by probing the address at which this node last ran. Two nodes
 * with the same id would keep overwriting each other's gossip record.
 *
 * @throws {DndError} `data-directory-in-use` if a node with the same id responds there
 */
export async function assertUniqueNodeId(
  client: RpcClient,
  { id, address }: NodeState,
): Promise<void> {
  if (address === undefined) {
    return;
  }

  const signal = abortAfter(DUPLICATE_PROBE_TIMEOUT_MS);
  const hasDuplicate = await client.probe({ id, address }, signal);
  if (hasDuplicate) {
    throw new DndError(
      "data-directory-in-use",
      `Cannot start: the node at ${address} is running with the same id. If the data directory ` +
        "was copied from that node, delete node.json in the copy",
    );
  }
}
