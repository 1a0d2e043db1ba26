// Mocha's dot reporter, followed by the skipped tests and `N passed, N failed[, N skipped]`.
const { reporters } = require("mocha");

module.exports = class DotsWithSummary extends reporters.Dot {
  constructor(runner, options) {
    super(runner, options);

    const skipped = [];
    const failed = [];
    let hasFinished = false;

    runner.on("pending", (test) => skipped.push(`SKIPPED ${test.fullTitle()}`));
    runner.on("fail", (test, error) => failed.push(`FAILED ${test.fullTitle()}: ${error.message}`));
    runner.once("end", () => {
      hasFinished = true;
      const { passes, failures, pending } = this.stats;
      const total = `${passes} passed, ${failures} failed`;
      const summary = pending > 0 ? `${total}, ${pending} skipped` : total;
      console.log([...skipped, ...failed, summary].join("\n"));
    });

    // Without this, a test that calls process.exit(0) would end the run as a success.
    process.on("exit", () => {
      if (!hasFinished) {
        console.error("The test process exited before all tests had run.");
        process.exitCode = 1;
      }
    });
  }
};
