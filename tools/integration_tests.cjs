// The tests in tools/ that run for every commit. They cover what would lose data or stop a new
// user. The nightly workflow runs all the others.
const TOOL_FILES = [
  "e2e/dist/package_scripts",
  "e2e/dist/docs/examples",
  "e2e/dist/docs/clone",
  "e2e/dist/docs/references",
  "simulation/dist/random/random_run",
  "simulation/dist/mutation/mutants",
  "e2e/dist/defaults/*",
  "e2e/dist/consensus/transfers",
  "e2e/dist/faults/repeated_calls",
  "e2e/dist/faults/late_prefix_delete",
  "e2e/dist/faults/fenced_counter",
  "e2e/dist/faults/paused_replicas",
  "e2e/dist/faults/clock_step",
  "e2e/dist/redis/differential",
  "e2e/dist/compatibility/*",
  "reference/dist/*",
];

// The packages' heaviest files, most of which start processes or clusters, or write a lot of data.
// `npm test` leaves out whatever is listed here.
const PACKAGE_FILES = [
  "client/dist/http/failover/failover",
  "gossip/dist/node/engine/engine",
  "replication/dist/atomic/proposer",
  "replication/dist/budgets",
  "replication/dist/replica/index_walk",
  "replication/dist/status/transfer_progress",
  "resp/dist/collections/large_collections",
  "resp/dist/scripting/engine",
  "resp/dist/scripting/evaluation",
  "server/dist/cli/commands/*",
  "server/dist/core/membership/*",
  "server/dist/http/client_ca",
  "server/dist/http/limits/resource_limits",
  "server/dist/http/openapi",
  "server/dist/http/round_trip",
  "server/dist/node/disconnection",
  "server/dist/node/leave",
  "server/dist/node/long_work",
  "server/dist/node/outage",
  "server/dist/node/shutdown",
  "server/dist/redis/keyspace",
  "server/dist/redis/renewal",
  "server/dist/redis/topology",
  "server/dist/services/audit*",
  "server/dist/services/backup",
  "server/dist/services/list",
  "server/dist/services/watch/watch",
  "store/dist/incoming_snapshot",
  "store/dist/leveldb/compaction_scheduler",
  "store/dist/leveldb/log_tracker",
  "store/dist/leveldb/manifest_rotation",
  "store/dist/leveldb/recovery/*",
  "store/dist/salvage",
  "store/dist/storage/cache/cache_loader",
  "store/dist/storage/row_check",
  "store/dist/storage/scrubber",
  "store/dist/storage/snapshots",
];

// Of those, only the full suite runs these. They take long, and other files check the guarantees
// of their subjects.
const FULL_SUITE_FILES = [
  "replication/dist/replica/index_walk",
  "replication/dist/status/transfer_progress",
  "resp/dist/collections/large_collections",
  "server/dist/cli/commands/import_formats",
  "server/dist/core/membership/mixed_cluster",
  "server/dist/node/long_work",
  "server/dist/redis/topology",
  "server/dist/services/list",
  "store/dist/leveldb/compaction_scheduler",
  "store/dist/leveldb/manifest_rotation",
  "store/dist/storage/cache/cache_loader",
];

module.exports = {
  ...require("../.mocharc.cjs"),
  spec: [
    ...TOOL_FILES.map((file) => `tools/${file}_test.js`),
    ...PACKAGE_FILES.map((file) => `packages/${file}_test.js`),
  ],
  ignore: FULL_SUITE_FILES.map((file) => `packages/${file}_test.js`),
  // Leaves out the tests with @slow in their title. `invert` would also invert a caller's --grep.
  grep: "^(?![^]*@slow)",
};
