// The `dnd` command, except that it ends with the demo. The operating system closes the IPC channel
// however the demo exits, even after SIGKILL.
import process from "node:process";
import { pathToFileURL } from "node:url";
import { DND_BIN } from "@dnd/harness";

/** The data is about to be deleted, so a graceful shutdown would only cost time. */
function exitNow(): void {
  process.kill(process.pid, "SIGKILL");
}

// On Ctrl-C, Nx sends SIGTERM to the nodes first, and waits for them before it stops the demo.
process.on("SIGTERM", exitNow);
process.on("disconnect", exitNow);
if (!process.connected) {
  exitNow();
}

await import(pathToFileURL(DND_BIN).href);
