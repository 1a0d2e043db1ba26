// Phases in which a cluster of three gains or regains its replicas. Each lasts until the cluster is
// healthy. The load pauses while the phase itself leaves no quorum running, so that every failed
// command is one that dnd could have served.
import assert from "node:assert/strict";
import { access } from "node:fs/promises";
import type { NodeProcess } from "@dnd/harness";
import { restoreInto, snapshotPath } from "./backup.ts";
import { poll, waitUntilReady, wipe } from "./deployment.ts";
import { writeMissed } from "./fill.ts";
import { evictFromPageCache } from "../limits.ts";
import { type Bench, limited } from "./phases.ts";
import type { PhaseControl } from "./recorder.ts";
import { createWorkload } from "./workload.ts";

export const RECOVERY_PHASES = [
  limited("grow", grow),
  limited("replace", replace),
  limited("crash-all", crashAll),
  { name: "repair", run: repair },
  { name: "restore-all", run: restoreAll },
];

/** The other members join the first at the same time. */
async function grow(bench: Bench, control: PhaseControl): Promise<void> {
  const { deployment } = bench;
  assert(deployment.manifest.isAlone, "The other members have joined already");
  deployment.save({ isAlone: false });
  await startAndSettle(bench, deployment.members.slice(1), control);
}

/** A member loses its disk, and starts again with the same name and address. */
async function replace(bench: Bench, control: PhaseControl): Promise<void> {
  const victim = chooseVictim(bench);
  await bench.load.drain(victim);
  await wipe(victim);
  control.mark("wiped");
  await startAndSettle(bench, [victim], control);
}

async function crashAll(bench: Bench, control: PhaseControl): Promise<void> {
  const { members } = bench.deployment;
  await bench.load.stop();
  await Promise.all(members.map((node) => node.kill()));
  await startAndSettle(bench, members, control);
}

/** A member returns after it has missed writes for which no other member has hints. */
async function repair(bench: Bench): Promise<void> {
  const { deployment, recorder, load, options } = bench;
  const victim = chooseVictim(bench);
  const others = deployment.members.filter((node) => node !== victim);

  const missWrites = async ({ signal, mark }: PhaseControl) => {
    await load.stop();
    await victim.stop();
    await writeMissed(deployment, options.missedWrites, signal);
    mark("written");

    // Hints are kept in memory, so a restart loses them.
    await Promise.all(others.map((node) => node.stop()));
    await Promise.all(others.map((node) => node.start()));
    await Promise.all(others.map((node) => admitClients(bench, node, signal)));
  };
  if (!(await recorder.measure("pre-repair", missWrites, { stopped: [victim] }))) {
    return;
  }

  await recorder.measure("repair", async (control) => {
    await startAndSettle(bench, [victim], control);
    const countKeys = async ({ client }: NodeProcess) => (await client.cluster()).keys;
    await poll(
      control.signal,
      async () => (await countKeys(victim)) >= (await countKeys(deployment.seed)),
    );
  });
}

/** Every disk is lost. The first member starts from the last save, and the others join it. */
async function restoreAll(bench: Bench): Promise<void> {
  const { deployment, recorder, load, options } = bench;
  const { seed, members } = deployment;

  const loseDisks = async () => {
    await access(snapshotPath(deployment));
    await load.stop();
    // The writes since the snapshot are lost, so the checks must forget them.
    load.workload = createWorkload(options);
    deployment.save({ isAlone: true });
    await Promise.all(members.map(wipe));
  };
  if (!(await recorder.measure("wipe", loseDisks, { stopped: members }))) {
    return;
  }

  await recorder.measure("restore-all", async (control) => {
    await restoreInto(seed, deployment, control);
    if (options.memoryMib !== undefined) {
      evictFromPageCache(seed.dataDir);
    }
    await seed.start();
    await admitClients(bench, seed, control.signal);
    control.mark("serving");
    await grow(bench, control);
  });
}

function chooseVictim({ deployment }: Bench): NodeProcess {
  const victim = deployment.members[2];
  if (victim === undefined) {
    throw new RangeError("The first node has the only copy of the data: run the phase grow first");
  }
  return victim;
}

async function startAndSettle(
  bench: Bench,
  nodes: NodeProcess[],
  { signal, mark }: PhaseControl,
): Promise<void> {
  const { deployment } = bench;
  await deployment.startMembers(nodes);
  mark("listening");
  await Promise.all(nodes.map((node) => admitClients(bench, node, signal)));
  mark("ready");
  await poll(signal, () => deployment.isSettled());
}

/** Sends commands to a node once it is ready, as a load balancer would. */
async function admitClients(
  { load, recorder, options }: Bench,
  node: NodeProcess,
  signal: AbortSignal,
): Promise<void> {
  await waitUntilReady(node, signal);
  load.add(node);
  load.start(options.rate, recorder.record);
}
