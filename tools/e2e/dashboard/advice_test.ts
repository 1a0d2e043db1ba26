import { runDnd, startCluster, waitUntilSettled } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { useTab } from "./_test_tab.ts";

describe("The dashboard's advice for a dead member of three", function () {
  const tab = useTab(this);
  const { heading, text } = tab;
  const { define } = useNodeProcesses(this);
  const [a, b, c] = [define("a"), define("b"), define("c")];
  const namesake = define("new-c", { flags: ["--name=c"] });

  before(() => startCluster([a, b, c]));

  /** Runs the banner's `dnd forget` as it stands. */
  async function runForgetCommand(): Promise<void> {
    const command = await tab.page.locator(".summary code", { hasText: "forget" }).textContent();
    const { exitCode, stderr } = await runDnd(...String(command).split(" ").slice(1));
    expect(exitCode, stderr).to.equal(0);
  }

  it("leads to a healthy cluster with a replacement of the same name", async () => {
    await c.kill();
    await tab.page.goto(a.url);
    await text(/start an empty node with the same name.*another name, and then run/s).waitFor();
    await tab.page.locator(".summary").getByRole("link", { name: "operations.md" }).click();
    await tab.showsOnScreen(heading(/When a disk dies/));

    await namesake.start([a]);
    await waitUntilSettled([a, b, namesake]);

    await tab.page.goto(a.url);
    await heading(/^The cluster is healthy/).waitFor();
    expect(await text(/Restart c/).count()).to.equal(0);
  });

  it("has a command that works as it is copied", async () => {
    await b.kill();
    await tab.page.goto(a.url);
    await heading(/b is dead/).waitFor();

    await runForgetCommand();

    await heading(/too few members/).waitFor();
  });
});
