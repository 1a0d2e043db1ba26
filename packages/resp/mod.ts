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
