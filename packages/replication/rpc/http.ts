// What both ends of a peer connection share: the identity, the TLS options and HTTP bodies.
import type { IncomingMessage } from "node:http";
import { DndError } from "@dnd/api";
import { PROTOCOL_REVISION, type Psk, RPC_HEADERS } from "@dnd/protocol";

/** How a node identifies itself to its peers. */
export interface PeerIdentity {
  /** The cluster name. Requests from other clusters are refused. */
  cluster: string;
  /** Returns the cluster id, if there is one yet. Requests that state another are refused. */
  clusterId?: () => string | undefined;
  /** The node id. Requests for another id, such as a previous user of the address, are refused. */
  id: string;
  /** The first key encrypts outgoing requests, and all are accepted. Empty without encryption. */
  psks: readonly Psk[];
}

export const TLS_OPTIONS = {
  minVersion: "TLSv1.3",
  maxVersion: "TLSv1.3",
  ciphers: "TLS_AES_128_GCM_SHA256",
} as const;

/** The header line that gives this node's protocol revision in a handshake response. */
export const REVISION_HEADER: string = `${RPC_HEADERS.revision}: ${PROTOCOL_REVISION}`;

/** Returns an error if the message's protocol revision is missing, or differs from this node's. */
export function findRevisionMismatch({ headers }: IncomingMessage): DndError | undefined {
  const stated = headers[RPC_HEADERS.revision.toLowerCase()]?.toString();
  if (stated === String(PROTOCOL_REVISION)) {
    return undefined;
  }

  const other = stated === undefined ? "none" : `revision ${Number(stated)}`;
  return new DndError(
    "unsupported-version",
    `A build with protocol revision ${PROTOCOL_REVISION} cannot share a cluster with one that ` +
      `states ${other}. Stop all nodes, and start them with the same release of dnd`,
  );
}

/**
 * Reads a request or a response to its end.
 *
 * @param checkChunk gets the size of each chunk and the total so far. If it throws, so does the
 *   read, and the rest of the message stays unread.
 */
export function readBody(
  message: IncomingMessage,
  checkChunk: (bytes: number, totalBytes: number) => void,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let totalBytes = 0;

    message.on("error", reject);
    message.on("end", () => resolve(Buffer.concat(chunks.splice(0), totalBytes)));
    message.on("data", (chunk: Buffer) => {
      totalBytes += chunk.length;
      try {
        checkChunk(chunk.length, totalBytes);
        chunks.push(chunk);
      } catch (error) {
        message.pause();
        chunks.length = 0;
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    });
  });
}
