// The format of node.json, in which a node keeps its identity and its view of the membership.
import { randomBytes } from "node:crypto";
import { crc32 } from "node:zlib";
import { type DndError, invalidArgument } from "@dnd/api";
import type { SavedMembership } from "@dnd/gossip";

/** The version of the data directory's format. Increment it with any incompatible change. */
const FORMAT_VERSION = 3;

/** What a node needs in order to resume as the same member after a restart. */
export interface NodeState {
  /** The node id: 32 hexadecimal digits. */
  id: string;
  cluster: string;
  /** The id of the store in map/, which reveals that it was deleted or replaced. */
  storeId?: string;
  /** The gossip address that the node last advertised. */
  address?: string;
  /** When the node was last part of a live majority, in milliseconds since the Unix epoch. */
  lastInMajorityAt?: number;
  membership?: SavedMembership;
  /** True once the node has been decommissioned. It then starts only with `--rejoin`. */
  isDecommissioned?: boolean;
}

/** Returns the state of a new node, with a random id. */
export function newNodeState(cluster: string): NodeState {
  return { id: randomBytes(16).toString("hex"), cluster };
}

export function serializeNodeState(state: NodeState): string {
  const content = { formatVersion: FORMAT_VERSION, ...state };
  return JSON.stringify({ ...content, checksum: checksumOf(content) });
}

/**
 * Parses the content of node.json.
 *
 * @param path the location of the file, for error messages
 * @throws {DndError} `invalid-argument` if the file is corrupted or has an unsupported format
 */
export function parseNodeState(text: string, path: string): NodeState {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (error) {
    throw corruptedFileError(path, error);
  }
  if (typeof json !== "object" || json === null) {
    throw corruptedFileError(path);
  }

  // Verify the checksum before the format version, or a damaged version would be reported as an
  // unsupported format.
  const { checksum, ...content } = json as NodeState & Record<string, unknown>;
  if (checksum !== checksumOf(content)) {
    throw corruptedFileError(path);
  }

  const { formatVersion, ...state } = content;
  if (formatVersion !== FORMAT_VERSION) {
    throw invalidArgument(
      `Cannot use ${path}: it has format version ${JSON.stringify(formatVersion)}, but this ` +
        `release of dnd requires format version ${FORMAT_VERSION}. Run \`dnd export\` with the ` +
        "release that wrote it, and `dnd import` on a new cluster with empty data directories",
    );
  }
  return state;
}

function checksumOf(content: object): number {
  return crc32(JSON.stringify(content));
}

function corruptedFileError(path: string, cause?: unknown): DndError {
  return invalidArgument(
    `Cannot use ${path}: the file is corrupted. Delete it to keep the data under a new node id. ` +
      "A member of a cluster then needs a seed to join again",
    cause,
  );
}
