export type {
  Change,
  Changed,
  CommandReport,
  CommandStatus,
  Host,
  Keyspace,
  Permissions,
  Reserve,
  ScanPage,
  ScanRequest,
  StoredValue,
} from "./host.ts";
export type { CommandSpec } from "./commands/command.ts";
export { SUPPORTED_COMMANDS } from "./commands/table.ts";
export { Connection, type ConnectionOptions, type MemoryLease } from "./connection.ts";
export { Session } from "./session.ts";
