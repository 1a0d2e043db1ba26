// What `npm test` runs: the packages' tests that integration_tests.cjs does not list, and one
// cluster of real processes.
const integration = require("./integration_tests.cjs");

module.exports = {
  ...integration,
  spec: ["packages/*/dist/**/*_test.js", "tools/e2e/dist/quick_start_test.js"],
  ignore: integration.spec,
};
