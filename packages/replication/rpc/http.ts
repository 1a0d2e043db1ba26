// What the client and the server of the HTTP transport have in common.
import type { IncomingMessage } from "node:http";
import type { Psk } from "@dnd/protocol";
import getRawBody from "raw-body";

const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;

/** How a node identifies itself to its peers. */
export interface PeerIdentity {
  /** The cluster name. Requests from other clusters are refused. */
  cluster: string;
  /** Returns the cluster id, if there is one yet. Requests that state another are refused. */
  clusterId?: () => string | undefined;
  /** The node id. Requests for another id, such as a previous user of the address, are refused. */
  id: string;
  /** The first key encrypts outgoing requests, and all are accepted. Empty for plain HTTP. */
  psks: readonly Psk[];
}

export const TLS_OPTIONS = {
  minVersion: "TLSv1.3",
  maxVersion: "TLSv1.3",
  ciphers: "TLS_AES_128_GCM_SHA256",
} as const;

/** Reads the body of a response. */
export function readResponseBody(response: IncomingMessage): Promise<Uint8Array> {
  return getRawBody(response, { limit: MAX_RESPONSE_BYTES }).catch((error: unknown) => {
    response.destroy();
    throw error;
  });
}
