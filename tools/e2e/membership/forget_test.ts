import { rejects } from "node:assert/strict";
import {
  DEADLINE_MS,
  eventually,
  type NodeProcess,
  runDnd,
  startCluster,
  storePath,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { VersionedMap } from "@dnd/store";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import {
  expectKeys,
  generateKeys,
  listKeys,
  populate,
  quarantineDirectories,
} from "../support/steps.ts";

const DAY_MS = 24 * 3_600_000;

describe("Forgetting one of three members", function () {
  const { define } = useNodeProcesses(this);
  const [a, b, c] = [define("a"), define("b"), define("c")];
  const dnd = (...args: string[]) =>
    runDnd(...args, `--url=${a.url}`, `--timeout=${DEADLINE_MS}ms`);

  it("warns, and leaves a healthy cluster that reports that it tolerates no failure", async () => {
    await startCluster([a, b, c]);
    await eventually(async () =>
      expect(await dnd("status", "--check")).to.include({ exitCode: 0 }),
    );
    await stopMembers([c], { observers: [a, b] });

    const { exitCode, stderr } = await dnd("forget", "c");

    expect(exitCode).to.equal(0);
    expect(stderr).to.match(/tolerance\D*0/);
    const { events } = await a.client.history();
    expect(events.map(({ message }) => message).join()).to.match(/tolerance\D*0/);
    await eventually(async () => {
      expect(await a.client.ring()).to.include({ health: "healthy", failureTolerance: 0 });
    });
    expect((await a.client.cluster()).issues.map(({ code }) => code)).to.include("too-few-members");
    expect(await a.client.metrics()).to.match(/^dnd_failure_tolerance 0$/m);
    expect(await dnd("status", "--check")).to.include({ exitCode: 1 });
    expect((await dnd("leave")).stderr).to.include("1 member");
  });
});

describe("Forgetting three of six members, which are the last replicas of some keys", function () {
  const { define } = useNodeProcesses(this);
  const coordinator = define("a");
  const survivors = [coordinator, define("b"), define("c")];
  const absent = [define("d"), define("e"), define("f")];
  const nodes = [...survivors, ...absent];
  const keys = generateKeys(1000);

  before(async () => {
    await startCluster(nodes);
    await populate(coordinator, keys);
    await stopMembers(absent, { observers: survivors });
  });

  it("is refused, even if every survivor attempts it concurrently", async () => {
    const refusal = { status: 409, code: "last-replica", outcome: "not-applied" };
    const attempts = survivors.flatMap(({ client }) => absent.map(({ id }) => client.forget(id)));

    await Promise.all(attempts.map((attempt) => rejects(attempt, refusal)));
  });

  describe("with --force", () => {
    let availableKeys: string[];
    let lostKeys: string[];

    before(async () => {
      for (const member of absent) {
        await runForgetCommand(member, { coordinator, flags: ["--force"] });
      }
      await waitUntilSettled(survivors);

      availableKeys = await listKeys(coordinator);
      lostKeys = keys.filter((key) => !availableKeys.includes(key));
    });

    it("restores availability, at the cost of those keys", () => {
      expect(lostKeys).to.have.length.within(6, keys.length / 2);
    });

    describe("when the members return before the purge horizon has passed them", () => {
      let deletedKeys: string[];

      before(async () => {
        deletedKeys = [...availableKeys.slice(0, 20), ...lostKeys.slice(0, 5)];
        await Promise.all(deletedKeys.map((key) => coordinator.client.delete(key, { w: "all" })));

        await Promise.all(absent.map((member) => member.start()));
        await waitUntilSettled(nodes);
      });

      it("recovers the lost keys, and resurrects none that was deleted meanwhile", async () => {
        const expectedKeys = keys.filter((key) => !deletedKeys.includes(key));

        await eventually(() => expectKeys(nodes, expectedKeys));
      });

      it("quarantines none of their data", () => {
        expect(absent.flatMap(quarantineDirectories)).to.deep.equal([]);
      });
    });
  });
});

describe("A forgotten member that returns after the tombstone grace period", function () {
  const { define } = useNodeProcesses(this);
  const survivor = define("survivor");
  const forgotten = define("forgotten");
  const nodes = [survivor, forgotten];
  const deletedKeys = generateKeys(500);

  before(async () => {
    await startCluster(nodes);
    await populate(survivor, [...deletedKeys, "kept"]);
    await stopMembers([forgotten], { observers: [survivor] });
    await runForgetCommand(forgotten, { coordinator: survivor });
    await waitUntilSettled([survivor]);

    await survivor.stop();
    await purgeKeys(survivor, deletedKeys);
    for (const node of nodes) {
      node.clockOffsetMs = 8 * DAY_MS;
    }

    // A restart without contact to the cluster must not reset the length of the absence.
    await forgotten.start();
    await forgotten.stop();

    await survivor.start();
    await forgotten.start();
    await waitUntilSettled(nodes);
  });

  it("does not resurrect keys whose tombstones have been collected", async () => {
    await expectKeys(nodes, ["kept"]);
  });

  it("preserves its old data in a quarantine directory", async () => {
    const directories = quarantineDirectories(forgotten);
    expect(directories).to.have.length(1);

    const quarantine = await VersionedMap.open(directories[0]);
    const preservedKeys = deletedKeys.filter((key) => quarantine.entry(key) !== undefined);
    await quarantine.close();

    expect(preservedKeys).to.deep.equal(deletedKeys);
  });
});

/** Stops members, and waits until the observers have noticed. */
async function stopMembers(
  members: readonly NodeProcess[],
  { observers }: { observers: readonly NodeProcess[] },
): Promise<void> {
  await Promise.all(members.map((member) => member.stop()));

  for (const { name, client } of observers) {
    await waitUntil(`${name} sees the members as down`, async () => {
      const view = await client.cluster();
      const down = view.members.filter(({ state }) => state === "stopped" || state === "dead");
      return members.every((member) => down.some(({ id }) => id === member.id));
    });
  }
}

async function runForgetCommand(
  { name }: NodeProcess,
  { coordinator, flags = [] }: { coordinator: NodeProcess; flags?: string[] },
): Promise<void> {
  const connection = [`--url=${coordinator.url}`, `--timeout=${DEADLINE_MS}ms`];
  const { exitCode } = await runDnd("forget", name, ...connection, ...flags);

  expect(exitCode, `the exit code of dnd forget ${name}`).to.equal(0);
}

/** Leaves a stopped node as if the keys had been deleted and their tombstones collected. */
async function purgeKeys({ dataDir }: NodeProcess, keys: readonly string[]): Promise<void> {
  const map = await VersionedMap.open(storePath(dataDir));
  await map.purge(keys.flatMap((key) => map.entry(key) ?? []));
  await map.close();
}
