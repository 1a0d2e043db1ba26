export { type CommandResult, runDnd, storePath } from "./dnd_command.ts";
export {
  DND_BIN,
  NodeProcess,
  type NodeProcessOptions,
  randomLoopbackHost,
} from "./node_process.ts";
export { DEADLINE_MS, eventually, GENEROUS_TIMEOUT, TEST_TIMEOUT_MS, waitUntil } from "./wait.ts";
