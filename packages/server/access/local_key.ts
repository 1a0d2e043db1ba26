// Whoever can use the peer port can read and write all data, and every user of a machine can reach
// loopback. A node that authenticates its clients therefore needs a cluster key even there.
//
// Without a key file, it uses the *local key*, which lies in the home directory of the user who
// runs it, like the cookie of Erlang. That user's nodes still form a cluster without any option.
// A key derived from the tokens would not do: it would change with them, and a client that knows
// the only token could compute it, whatever its role.
import { randomBytes, randomUUID } from "node:crypto";
import { link, readFile, rm, stat, writeFile } from "node:fs/promises";
import { homedir } from "node:os";
import { join } from "node:path";
import process from "node:process";
import { KEY_BYTES, Keyring } from "@dnd/protocol";
import type { Logger, NodeSettings } from "../options.ts";

const FILE_NAME = ".dnd.key";
const GROUP_AND_OTHERS = 0o077;

export function needsLocalKey({
  tokenFile,
  tlsClientCa,
  keyFile,
  insecure,
}: NodeSettings): boolean {
  return (tokenFile ?? tlsClientCa) !== undefined && keyFile === undefined && !insecure;
}

/**
 * Loads the local key, and creates it if there is none. If that fails, as in a container without a
 * home directory, returns a random key, with which the node can only run alone.
 */
export async function loadLocalKey(logger: Logger | undefined): Promise<Keyring> {
  const newKey = randomBytes(KEY_BYTES);
  try {
    const path = join(homedir(), FILE_NAME);
    const text = await readPrivateFile(path).catch(async (error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") {
        throw error;
      }
      await createOnce(path, `${newKey.toString("base64")}\n`);
      return readPrivateFile(path);
    });
    return Keyring.parse(text);
  } catch (error) {
    const message =
      `cannot use ~/${FILE_NAME} to protect the peer port: ${(error as Error).message}. ` +
      "This node uses a random key, and reaches no other node. For a cluster, set --key-file";
    logger?.warn({}, message);
    return new Keyring([newKey]);
  }
}

async function readPrivateFile(path: string): Promise<string> {
  const { uid, mode } = await stat(path);
  const isPrivate = uid === process.geteuid?.() && (mode & GROUP_AND_OTHERS) === 0;
  if (!isPrivate && process.platform !== "win32") {
    throw new Error("another user owns it or has access to it, so delete it");
  }
  return readFile(path, "utf8");
}

/** Creates a file whole, unless a node that starts at the same time is first. */
async function createOnce(path: string, text: string): Promise<void> {
  const temporaryPath = `${path}.${randomUUID()}`;
  try {
    await writeFile(temporaryPath, text, { mode: 0o600, flush: true });
    await link(temporaryPath, path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") {
      throw error;
    }
  } finally {
    await rm(temporaryPath, { force: true });
  }
}
