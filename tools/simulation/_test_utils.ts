import { endSimulation } from "./virtual_time.ts";

/** A run only computes, so it takes several times as long on a busy machine. */
const TEST_TIMEOUT_MS = 480_000;

/** Defines a suite whose tests run long simulations in this process. */
export function describeSimulation(title: string, define: () => void): void {
  describe(title, function () {
    this.timeout(TEST_TIMEOUT_MS);
    // Mocha does not stop a test that has timed out. The next file would load with the virtual
    // timers in place, and a library that keeps a reference to one would wait forever.
    afterEach(() => endSimulation(new Error("The test has ended")));
    define();
  });
}
