// Tokens and certificates guard only the client ports. The other users of a machine have more ways
// to the data. A container often has no other users, so these are warnings and not errors.
import { constants, stat } from "node:fs/promises";
import process from "node:process";
import { storePath } from "../core/data_directory.ts";
import type { NodeSettings } from "../options.ts";

/** Returns a warning for each way in which a local user could avoid authentication. */
export async function findLocalExposure(settings: NodeSettings): Promise<string[]> {
  const { tokenFile, tlsClientCa, tlsKey, keyFile, dataDir, insecure } = settings;
  const warnings: string[] = [];

  if ((tokenFile ?? tlsClientCa) !== undefined && keyFile === undefined && insecure) {
    warnings.push(
      "clients must authenticate, but with --insecure, whoever reaches the peer port can read " +
        "and write all data. Set --key-file",
    );
  }
  for (const path of [tokenFile, keyFile, tlsKey, dataDir && storePath(dataDir)]) {
    if (path !== undefined && (await isOpenToOthers(path))) {
      warnings.push(
        `the mode of ${path} gives access to all local users. Restrict it with chmod o=`,
      );
    }
  }
  return warnings;
}

async function isOpenToOthers(path: string): Promise<boolean> {
  // A new node has no store yet, and opening an unusable one reports the reason.
  const stats = await stat(path).catch(() => undefined);
  return (
    process.platform !== "win32" && stats !== undefined && (stats.mode & constants.S_IRWXO) !== 0
  );
}
