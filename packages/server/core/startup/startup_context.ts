import type { WorkContext } from "@dnd/async";
import type { Credentials } from "../../access/credentials.ts";
import type { Logger, NodeSettings } from "../../options.ts";
import type { Activity } from "../activity/activity.ts";
import type { FailureLog } from "../failure_log.ts";
import type { DataDirectory } from "../data_directory.ts";
import type { Lifecycle } from "./lifecycle.ts";
import type { NodeState } from "../node_state.ts";

/** The inputs that all steps of a node's startup share. */
export interface StartupContext {
  settings: NodeSettings;
  logger: Logger;
  failures: FailureLog;
  activity: Activity;
  /** Each step registers the cleanup of its components here. */
  lifecycle: Lifecycle;
  /** Undefined for an ephemeral node. */
  directory: DataDirectory | undefined;
  credentials: Credentials;
  work: WorkContext;
  /** The state that the previous run saved, or a new identity. */
  state: NodeState;
}
