// The part of mocha_reporter.cjs that runs in a worker. Mocha holds back the events of a file until
// the file ends, which can take minutes, so the worker prints failures itself. It also reports the
// end of each file, because Mocha sends no event for a file whose tests are all filtered out.
const ParallelBuffered = require("mocha/lib/nodejs/reporters/parallel-buffered.cjs");

const FILE_END = "file end";

function formatFailure(test, error) {
  return `FAILED ${test.fullTitle()}: ${error.message}`;
}

class WorkerReporter extends ParallelBuffered {
  constructor(runner, options) {
    super(runner, options);

    const sendFileEnd = this.createListener(FILE_END);

    runner.on("fail", (test, error) => process.stdout.write(`${formatFailure(test, error)}\n`));
    runner.once("end", () => {
      const { passes, failures, pending, duration } = this.stats;
      sendFileEnd({ file: options.files[0], passes, failures, pending, durationMs: duration });
    });
  }
}

module.exports = Object.assign(WorkerReporter, { FILE_END, formatFailure });
