// Runs a cluster under a fixed load of mixed commands, through the events of its life. Linux only.
// It exits with 1 after a wrong reply, or a phase that has failed or has not ended.
// options.ts has the flags.
import { runProgram, select } from "@dnd/harness";
import { ROOT } from "../pages.ts";
import { formatBackupRatios } from "./backup.ts";
import { CURVE_PHASE } from "./curve/measure.ts";
import { publish } from "./curve/publish.ts";
import { Deployment, poll } from "./deployment.ts";
import { fillDirectly } from "./direct_fill.ts";
import { fill } from "./fill.ts";
import { Load } from "./load.ts";
import { parseOptions } from "./options.ts";
import { type Bench, PHASES } from "./phases.ts";
import { Recorder } from "./recorder.ts";
import { RECOVERY_PHASES } from "./recovery.ts";
import { HEADER } from "./report.ts";
import { formatPurgeLatency } from "./samples.ts";
import { seedTombstones } from "./tombstones.ts";
import { createWorkload } from "./workload.ts";

await runProgram(async () => {
  const options = parseOptions();
  if (options.publish !== undefined) {
    await publish(options.publish, ROOT);
    return 0;
  }

  const onRequest = [CURVE_PHASE, ...(options.nodes === 3 ? RECOVERY_PHASES : [])];
  const phases =
    options.phases === undefined ? PHASES : select([...PHASES, ...onRequest], options.phases);
  await using deployment = new Deployment(options);
  const wasEmpty = deployment.manifest.attempted === 0;
  const recorder = new Recorder(deployment, options);
  const load = new Load(createWorkload(options));
  const bench = { deployment, recorder, load, options };
  console.log(`Data and logs: ${options.dataDir}\nReport: ${options.report}\n\n${HEADER}`);

  if ((await prepare(bench)) && (await age(bench))) {
    for (const { run } of phases) {
      await restoreMembers(bench);
      load.start(options.rate, recorder.record);
      await run(bench);
    }
    await load.stop();
  }

  const report = await recorder.finish();
  console.log(formatPurgeLatency(report.levels));
  formatBackupRatios(report, { wasEmpty }).forEach((line) => console.log(line));
  const haveAllEnded = report.phases.every(({ result }) => result === "ended");
  return haveAllEnded && load.wrongReplyCount === 0 ? 0 : 1;
});

/** Starts and fills the cluster. Returns whether it can take the load. */
async function prepare({ deployment, recorder, options }: Bench): Promise<boolean> {
  if (options.directFill && deployment.manifest.attempted === 0) {
    const isFilled = await recorder.measure(
      "direct-fill",
      ({ signal }) => fillDirectly(deployment, options.keys, signal),
      { hasTimeLimit: false, stopped: deployment.members },
    );
    if (!isFilled) {
      return false;
    }
  }

  const isSettled = await recorder.measure("start", ({ signal }) => deployment.start(signal));
  if (deployment.manifest.filled === options.keys) {
    return deployment.members.every((node) => node.isRunning && node.redisPort !== 0);
  }
  return (
    isSettled &&
    recorder.measure("fill", ({ signal }) => fill(deployment, options.keys, signal), {
      hasTimeLimit: false,
    })
  );
}

/** Adds the tombstones of the hours before the run. Returns whether that has succeeded. */
async function age({ deployment, recorder, options }: Bench): Promise<boolean> {
  return (
    options.tombstones === 0 ||
    recorder.measure("tombstones", ({ signal }) => seedTombstones(deployment, options, signal))
  );
}

/** Restarts the members that have crashed, as at their memory limit, and sends commands to all. */
async function restoreMembers({ deployment, recorder, load }: Bench): Promise<void> {
  const crashed = deployment.members.filter((node) => !node.isRunning);
  if (crashed.length > 0) {
    await recorder.measure("recover", async ({ signal }) => {
      await deployment.startMembers(crashed);
      await poll(signal, () => deployment.isSettled());
    });
  }
  deployment.members.forEach((node) => load.add(node));
}
