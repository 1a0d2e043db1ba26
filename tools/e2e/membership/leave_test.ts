import { eventually, runDnd, startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { expectKeys, generateKeys, populate } from "../support/steps.ts";

describe("Leaving while other members are down", function () {
  const { define } = useNodeProcesses(this);
  const [a, b, c, d] = [define("a"), define("b"), define("c"), define("d")];
  const keys = generateKeys(100);
  const leave = () => runDnd("leave", `--url=${a.url}`);
  const assignedToLeaver = async () =>
    (await b.client.ring()).members.find(({ name }) => name === "a")?.assigned;

  before(async () => {
    await startCluster([a, b, c, d]);
    await populate(a, keys);
  });

  for (const ending of ["stop", "kill"] as const) {
    it(`is cancelled by a restart (${ending})`, async () => {
      await Promise.all([c.stop(), d.stop()]);
      const leaving = leave();
      await eventually(async () => expect(await assignedToLeaver()).to.equal(0));

      await a[ending]();
      expect((await leaving).exitCode).not.to.equal(0);
      await Promise.all([a.start(), c.start(), d.start()]);
      await waitUntilSettled([a, b, c, d]);

      expect(await assignedToLeaver()).to.be.above(0);
      await expectKeys([a], keys);
    });
  }

  it("warns of a receiver that still lacks partitions", async () => {
    await d.stop();

    const { exitCode, stderr } = await leave();

    expect(exitCode).to.equal(0);
    expect(stderr).to.match(/Warning: d does not respond, and still lacks up to \d+ partitions/);
    expect(stderr).not.to.match(/\b[bc] still lacks/);
  });
});
