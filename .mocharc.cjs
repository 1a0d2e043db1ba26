// Mocha's defaults for every package. Tests run from their compiled form in `dist`.
const { availableParallelism } = require("node:os");

/** Beyond this, more test processes compete for the disk and save little time. */
const MAX_JOBS = 8;

module.exports = {
  reporter: require.resolve("./tools/mocha_reporter.cjs"),
  "node-option": ["enable-source-maps"],
  timeout: 120_000,
  "fail-zero": true,
  "forbid-only": true,
  // Applies only with --parallel, which the server's tests use. They mostly wait for timers and
  // child processes, so one job more than there are cores keeps the machine busy without starving
  // the nodes under test. nx runs no other task beside them.
  jobs: Math.min(availableParallelism() + 1, MAX_JOBS),
};
