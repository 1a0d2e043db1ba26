/**
 * The major version of the schema. It appears in the protobuf package (`dnd.v1`) and in the path of
 * every RPC. Within a version, the schema only grows, so a tool keeps working with later nodes.
 */
export const PROTOCOL_VERSION = 1;

/**
 * The revision of the rules that the members of a cluster rely on. It increases whenever a node
 * would be wrong to ignore a change, such as a new field of a request. It appears in the header of
 * every datagram and in {@linkcode RPC_HEADERS}, and nodes with different revisions refuse each
 * other.
 */
export const PROTOCOL_REVISION = 5;
