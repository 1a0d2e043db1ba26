// The tests in tools/ that run for every commit. They cover what would lose data or stop a new
// user. The nightly workflow runs all the others.
const TOOL_FILES = [
  "e2e/package_scripts",
  "e2e/docs/examples",
  "e2e/docs/clone",
  "e2e/docs/references",
  "simulation/random/random_run",
  "simulation/mutation/mutants",
  "e2e/defaults/*",
  "e2e/consensus/transfers",
  "e2e/faults/repeated_calls",
  "e2e/faults/late_prefix_delete",
  "e2e/faults/fenced_counter",
  "e2e/faults/paused_replicas",
  "e2e/faults/clock_step",
  "e2e/redis/differential",
  "e2e/compatibility/*",
  "examples/modelling/*",
  "reference/*",
];

// The packages' heaviest files, most of which start processes or clusters, or write a lot of data.
// `npm test` leaves out whatever is listed here.
const PACKAGE_FILES = [
  "client/http/failover/failover",
  "gossip/node/engine/engine",
  "replication/atomic/proposer",
  "replication/budgets",
  "replication/replica/index_walk",
  "replication/status/transfer_progress",
  "resp/collections/large_collections",
  "resp/scripting/engine",
  "resp/scripting/evaluation",
  "server/cli/commands/*",
  "server/core/membership/*",
  "server/http/client_ca",
  "server/http/limits/resource_limits",
  "server/http/openapi",
  "server/http/round_trip",
  "server/node/disconnection",
  "server/node/leave",
  "server/node/long_work",
  "server/node/outage",
  "server/node/shutdown",
  "server/redis/keyspace",
  "server/redis/renewal",
  "server/redis/topology",
  "server/services/audit*",
  "server/services/backup/backup",
  "server/services/list",
  "server/services/watch/watch",
  "store/incoming_snapshot",
  "store/leveldb/space/compaction_scheduler",
  "store/leveldb/log_tracker",
  "store/leveldb/manifest_rotation",
  "store/leveldb/recovery/*",
  "store/salvage",
  "store/storage/cache/cache_loader",
  "store/storage/integrity/row_check",
  "store/storage/integrity/scrubber",
  "store/storage/snapshots",
];

// Of those, only the full suite runs these. They take long, and other files check the guarantees
// of their subjects.
const FULL_SUITE_FILES = [
  "replication/replica/index_walk",
  "replication/status/transfer_progress",
  "resp/collections/large_collections",
  "server/cli/commands/import_formats",
  "server/core/membership/mixed_cluster",
  "server/node/long_work",
  "server/redis/topology",
  "server/services/list",
  "store/leveldb/space/compaction_scheduler",
  "store/leveldb/manifest_rotation",
  "store/storage/cache/cache_loader",
];

module.exports = {
  ...require("../.mocharc.cjs"),
  spec: [
    ...TOOL_FILES.map((file) => `tools/${file}_test.ts`),
    ...PACKAGE_FILES.map((file) => `packages/${file}_test.ts`),
  ],
  ignore: FULL_SUITE_FILES.map((file) => `packages/${file}_test.ts`),
  // Leaves out the tests with @slow in their title. `invert` would also invert a caller's --grep.
  grep: "^(?![^]*@slow)",
};
