// Refuses a runtime on which a node would start, and fail later. `bin/dnd.js` imports this file as
// `#runtime` before any other, so it must load on old releases too.
import process from "node:process";

/**
 * Earlier releases go on parsing the pipelined HTTP requests of a connection that the node has
 * closed. A few hundred such connections would take gigabytes.
 */
const MIN_NODE = { major: 26, minor: 15 };

/** Returns why a node cannot run on this runtime, or undefined if it can. */
export function findRuntimeProblem(
  versions: { node: string; deno?: string; bun?: string } = process.versions,
): string | undefined {
  const [major = 0, minor = 0] = versions.node.split(".").map(Number);
  // Deno and Bun report versions of Node.js that do not tell what they support, so test a feature.
  const isSupported =
    "deno" in versions || "bun" in versions
      ? "getOrInsertComputed" in Map.prototype
      : major > MIN_NODE.major || (major === MIN_NODE.major && minor >= MIN_NODE.minor);

  const required = `Node.js ${MIN_NODE.major}.${MIN_NODE.minor} or later`;
  return isSupported ? undefined : `${required} is required, but this is ${versions.node}`;
}
