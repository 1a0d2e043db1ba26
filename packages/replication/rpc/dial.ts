// How a node connects to a peer, for WebSockets and HTTP requests alike. If the cluster has keys,
// it uses TLS 1.3 with a pre-shared key: knowing the key is what makes a node a member.
import type { ConnectionOptions } from "node:tls";
import type { Psk } from "@dnd/protocol";
import { TLS_OPTIONS } from "./http.ts";
import { notDeliveredError } from "./transport.ts";

export const MAX_CONNECTIONS_PER_PEER = 8;

/** A reused connection ended without a response. The peer has probably closed it as idle. */
export class StaleConnectionError extends Error {
  constructor(cause: unknown) {
    super("The peer closed the connection", { cause });
  }
}

export function poolClosedError(): Error {
  return notDeliveredError("Cannot send an RPC: its connection pool was closed");
}

export function splitAddress(address: string): { host: string; port: number } {
  const colon = address.lastIndexOf(":");
  // An address has its IPv6 host in brackets, but a socket does not.
  const host = address.startsWith("[") ? address.slice(1, colon - 1) : address.slice(0, colon);
  return { host, port: Number(address.slice(colon + 1)) };
}

export function clientTlsOptions(key: Psk): ConnectionOptions {
  return {
    ...TLS_OPTIONS,
    pskCallback: () => key,
    // A server without the key can ignore it and present a certificate instead, so no certificate
    // is trusted, whatever the environment says. A handshake with the key involves none.
    ca: [],
    rejectUnauthorized: true,
  };
}
