// The tests in tools/ that run for every commit. They cover what would lose data or stop a new
// user. The nightly workflow runs all the others.
const FILES = [
  "e2e/dist/docs/examples",
  "e2e/dist/docs/clone",
  "simulation/dist/random/*",
  "simulation/dist/mutation/*",
  "e2e/dist/membership/joining",
  "e2e/dist/membership/leave",
  "e2e/dist/membership/replacement",
  "e2e/dist/file_copy/replaced_disk",
  "e2e/dist/consensus/cut_link",
  "e2e/dist/faults/fenced_counter",
  "e2e/dist/faults/paused_replicas",
  "e2e/dist/faults/clock_step",
  "e2e/dist/redis/differential",
  "e2e/dist/redis/cluster/crash",
  "e2e/dist/adapters/replicated_sessions",
  "e2e/dist/compatibility/*",
  "reference/dist/*",
];

module.exports = {
  ...require("../.mocharc.cjs"),
  spec: FILES.map((file) => `tools/${file}_test.js`),
};
