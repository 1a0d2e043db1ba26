import { DndError } from "@dnd/api";
import { Semaphore } from "@dnd/async";
import {
  decode,
  PROTOCOL_REVISION,
  type Psk,
  RPC_ERROR_STATUS,
  RPC_HEADERS,
  type RpcErrorCode,
} from "@dnd/protocol";
import { displayName, type Peer } from "../peer.ts";
import type { PeerIdentity } from "./http.ts";
import { notDeliveredError, type PeerTransport } from "./transport.ts";
import { MAX_BODY_BYTES, supportsWebSockets, unsupportedRuntimeError } from "./websocket.ts";
import { WebSocketPool } from "./websocket_pool.ts";

/**
 * Limits how many silent peers are probed at once (see websocket_pool.ts). In an overloaded cluster
 * all peers fall silent together, and the probes' handshakes would add to the load.
 */
const MAX_CONCURRENT_CHECKS = 4;

interface PoolEntry {
  pool: WebSocketPool;
  peerId: string;
  address: string;
  clusterId: string | undefined;
  keyId: string | undefined;
}

/** Sends peer RPCs over WebSockets. */
export class RpcClient {
  readonly #identity: PeerIdentity;
  #pools: PoolEntry[] = [];
  readonly #checks = new Semaphore(MAX_CONCURRENT_CHECKS);
  #activeKey: Psk | undefined;
  #isClosed = false;

  constructor(identity: PeerIdentity) {
    this.#identity = identity;
    this.#activeKey = identity.psks[0];
  }

  /**
   * The {@linkcode PeerTransport} for a `Replicator`.
   *
   * @throws {DndError} if a dnd node refused the request, if it is too large, or on Bun; other
   *   errors come from the network
   */
  readonly send: PeerTransport = async (peer, request) => {
    // Reject an oversized request here, or the peer would close the connection without a reason.
    if (request.body.length > MAX_BODY_BYTES) {
      const size = `${request.body.length} bytes, but the limit is ${MAX_BODY_BYTES}`;
      throw new DndError("invalid-request", `The ${request.name} request has ${size}: split it`);
    }

    try {
      request.signal.throwIfAborted();
      const reply = await this.#poolFor(peer).call(request);
      if (reply.isError) {
        throw decodeError(peer, reply.body);
      }
      return reply.body;
    } catch (error) {
      const { syscall, message } = error as NodeJS.ErrnoException;
      throw syscall === "connect" ? notDeliveredError(message, error) : error;
    }
  };

  /** Checks whether the member with this id responds at this address. */
  async probe(member: Pick<Peer, "id" | "address">, signal: AbortSignal): Promise<boolean> {
    try {
      // An empty body decodes to a Read of no keys, which the peer answers without using its disk.
      await this.send({ ...member, isAlive: true }, { name: "Read", body: Buffer.of(), signal });
      return true;
    } catch {
      return false;
    }
  }

  /** Whether any connection to a member is open or opening. All close if its process crashes. */
  isConnectedTo(id: string): boolean {
    return this.#pools.some(({ pool, peerId }) => peerId === id && !pool.isUnused);
  }

  /** Switches to new pre-shared keys. Requests in flight fail only if their key was removed. */
  setKeys(psks: readonly Psk[]): void {
    this.#activeKey = psks[0];
    const isValid = ({ keyId }: PoolEntry) => psks.some(({ identity }) => identity === keyId);
    this.#pools.filter((each) => !isValid(each)).forEach(({ pool }) => pool.close());
    this.#pools = this.#pools.filter(isValid);
  }

  /** Closes all connections. Requests in flight and later requests fail. */
  close(): void {
    this.#isClosed = true;
    this.#pools.forEach(({ pool }) => pool.close());
  }

  #poolFor(peer: Peer): WebSocketPool {
    if (this.#isClosed) {
      throw new Error("Cannot send an RPC: this node is shutting down");
    }
    if (!supportsWebSockets()) {
      throw unsupportedRuntimeError();
    }

    const key = this.#activeKey;
    const { address, id } = peer;
    const clusterId = this.#identity.clusterId?.();
    // A pool must match everything in the handshake that can change. An open connection would keep
    // using the old node id, cluster id or pre-shared key.
    const existing = this.#pools.find(
      (each) =>
        each.peerId === id &&
        each.address === address &&
        each.clusterId === clusterId &&
        each.keyId === key?.identity,
    );
    if (existing !== undefined) {
      return existing.pool;
    }

    this.#pools = this.#pools.filter(({ pool }) => !pool.isUnused);
    const pool = new WebSocketPool({ address, headers: this.#headersFor(peer), key }, this.#checks);
    this.#pools.push({ pool, peerId: id, address, clusterId, keyId: key?.identity });
    return pool;
  }

  #headersFor(peer: Peer): Record<string, string> {
    const clusterId = this.#identity.clusterId?.();
    return {
      [RPC_HEADERS.cluster]: encodeURIComponent(this.#identity.cluster),
      ...(clusterId === undefined ? {} : { [RPC_HEADERS.clusterId]: clusterId }),
      [RPC_HEADERS.from]: this.#identity.id,
      [RPC_HEADERS.revision]: String(PROTOCOL_REVISION),
      [RPC_HEADERS.to]: peer.id,
    };
  }
}

function decodeError(peer: Peer, body: Uint8Array): Error {
  const { code, message, cluster, nodeId } = decode("RpcError", body);
  const knownCode = Object.hasOwn(RPC_ERROR_STATUS, code) ? (code as RpcErrorCode) : "internal";
  return new DndError(knownCode, `${displayName(peer)} refused the RPC: ${message}`, {
    peer: { cluster, nodeId },
  });
}
