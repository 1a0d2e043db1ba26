// The client of the HTTP transport for peer RPCs. If the cluster has keys, it uses TLS 1.3 with a
// pre-shared key instead of certificates: knowing the key is what makes a node a member.
import http, { type ClientRequest, type IncomingMessage } from "node:http";
import https from "node:https";
import { DndError } from "@dnd/api";
import { offAbort, onAbort } from "@dnd/async";
import {
  decode,
  RPC_CONTENT_TYPE,
  RPC_ERROR_STATUS,
  RPC_HEADERS,
  type Psk,
  type RpcErrorCode,
  rpcPath,
} from "@dnd/protocol";
import { displayName, type Peer } from "../peer.ts";
import { type PeerIdentity, readResponseBody, TLS_OPTIONS } from "./http.ts";
import { notDeliveredError, type PeerTransport, type TransportRequest } from "./transport.ts";

/** Shorter than the server's idle timeout, so the server never closes a socket as it is reused. */
const IDLE_TIMEOUT_MS = 30_000;
const MAX_SOCKETS_PER_PEER = 8;

/** Sends peer RPCs over a pool of keep-alive connections. */
export class PeerClient {
  readonly #identity: PeerIdentity;
  /** A connection pool for each key that has been active, by the key's identity. */
  readonly #agents = new Map<string | undefined, http.Agent>();
  #activeKey: Psk | undefined;
  #isClosed = false;

  constructor(identity: PeerIdentity) {
    this.#identity = identity;
    this.#activeKey = identity.psks[0];
  }

  /**
   * The {@linkcode PeerTransport} for a `Replicator`.
   *
   * @throws {DndError} if a dnd node refused the request; other errors come from the network
   */
  readonly send: PeerTransport = async (peer, request) => {
    const { body, signal } = request;
    signal.throwIfAborted();
    const outgoing = this.#createRequest(peer, request);

    // This costs far less than the `signal` option, and lets many RPCs share one signal.
    const cancel = () => outgoing.destroy(signal.reason as Error);
    onAbort(signal, cancel);

    let response: IncomingMessage | undefined;
    try {
      response = await new Promise<IncomingMessage>((resolve, reject) => {
        outgoing.on("response", resolve).on("error", reject).end(body);
      });
      const responseBody = await readResponseBody(response);
      if (response.statusCode !== 200) {
        throw decodeError(peer, response, responseBody);
      }
      return responseBody;
    } catch (error) {
      const { code, syscall, message } = error as NodeJS.ErrnoException;
      if (syscall === "connect") {
        throw notDeliveredError(message, error);
      }

      // If a reused connection is reset before any response, the peer has probably closed it as
      // idle. All RPCs are idempotent, so the request can be sent again.
      const wasIdleClosed =
        response === undefined && outgoing.reusedSocket && code === "ECONNRESET";
      if (wasIdleClosed) {
        return await this.send(peer, request);
      }
      throw error;
    } finally {
      offAbort(signal, cancel);
    }
  };

  /** Checks whether the member with this id responds at this address. */
  async probe(member: Pick<Peer, "id" | "address">, signal: AbortSignal): Promise<boolean> {
    try {
      // An empty body is a read of no keys.
      await this.send({ ...member, isAlive: true }, { name: "Read", body: Buffer.of(), signal });
      return true;
    } catch {
      return false;
    }
  }

  /** Switches to new keys. Only the requests whose key is not among them fail. */
  setKeys(psks: readonly Psk[]): void {
    this.#activeKey = psks[0];
    for (const [keyId, agent] of this.#agents) {
      if (!psks.some(({ identity }) => identity === keyId)) {
        destroyAgent(agent);
        this.#agents.delete(keyId);
      }
    }
  }

  /** Closes all connections. Requests in flight and later requests fail. */
  close(): void {
    this.#isClosed = true;
    this.#agents.forEach(destroyAgent);
  }

  #activeAgent(): http.Agent {
    const keyId = this.#activeKey?.identity;
    const agent = this.#agents.get(keyId) ?? createAgent(this.#activeKey);
    this.#agents.set(keyId, agent);
    return agent;
  }

  #createRequest(peer: Peer, { name, body }: TransportRequest): ClientRequest {
    if (this.#isClosed) {
      throw new Error("Cannot send an RPC: this node is shutting down");
    }

    const agent = this.#activeAgent();
    const protocol = agent instanceof https.Agent ? https : http;
    const clusterId = this.#identity.clusterId?.();

    const headers = {
      "Content-Type": RPC_CONTENT_TYPE,
      "Content-Length": body.length,
      [RPC_HEADERS.cluster]: encodeURIComponent(this.#identity.cluster),
      ...(clusterId === undefined ? {} : { [RPC_HEADERS.clusterId]: clusterId }),
      [RPC_HEADERS.from]: this.#identity.id,
      [RPC_HEADERS.to]: peer.id,
    };
    const { host, port } = splitAddress(peer.address);
    return protocol.request({ host, port, method: "POST", path: rpcPath(name), agent, headers });
  }
}

function splitAddress(address: string): { host: string; port: string } {
  const colon = address.lastIndexOf(":");
  // An address has its IPv6 host in brackets, but a socket does not.
  const host = address.startsWith("[") ? address.slice(1, colon - 1) : address.slice(0, colon);
  return { host, port: address.slice(colon + 1) };
}

function createAgent(key: Psk | undefined): http.Agent {
  const options = { keepAlive: true, maxSockets: MAX_SOCKETS_PER_PEER, timeout: IDLE_TIMEOUT_MS };
  if (key === undefined) {
    return new http.Agent(options);
  }

  return new https.Agent({
    ...options,
    ...TLS_OPTIONS,
    pskCallback: () => key,
    // A server without the key can ignore it and present a certificate instead, so no certificate
    // is trusted, whatever the environment says. A handshake with the key involves none.
    ca: [],
    rejectUnauthorized: true,
    maxCachedSessions: 0,
  });
}

function destroyAgent(agent: http.Agent): void {
  // `destroy()` alone would open new connections for the requests that are waiting for one.
  for (const request of Object.values(agent.requests).flat()) {
    request?.destroy(notDeliveredError("Cannot send an RPC: its connection pool was closed"));
  }
  agent.destroy();
}

function decodeError(peer: Peer, response: IncomingMessage, body: Uint8Array): Error {
  const peerName = displayName(peer);
  if (response.headers["content-type"] !== RPC_CONTENT_TYPE) {
    return new Error(`${peerName} is not a dnd peer port: it returned HTTP ${response.statusCode}`);
  }

  const { code, message, cluster, nodeId } = decode("RpcError", body);
  const knownCode = Object.hasOwn(RPC_ERROR_STATUS, code) ? (code as RpcErrorCode) : "internal";
  return new DndError(knownCode, `${peerName} refused the RPC: ${message}`, {
    peer: { cluster, nodeId },
  });
}
