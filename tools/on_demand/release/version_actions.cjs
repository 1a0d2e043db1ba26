// `nx release` loads this file to read and write the versions in package.json files.
const { execFileSync } = require("node:child_process");

execFileSync(process.execPath, [require.resolve("../install.mjs"), "release"], {
  stdio: "inherit",
});

module.exports = require("@nx/js/src/release/version-actions");
