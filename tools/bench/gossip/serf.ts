// Compares @dnd/gossip with HashiCorp Serf, both with their LAN profile: the time from killing one
// of 12 processes until all the others have detected it.
//
//     node tools/bench/dist/gossip/serf.js <path to serf> [number of kills]
import { type ChildProcess, fork, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { setTimeout } from "node:timers/promises";
import { waitUntil } from "@dnd/harness";
import type { ChildMessage } from "./member.ts";

const CLUSTER_SIZE = 12;

/** A running member of either implementation. */
interface Agent {
  readonly name: string;
  readonly address: string;
  readonly process: ChildProcess;

  /** The names of the members that this agent considers alive. */
  readonly aliveNames: Set<string>;
}

type StartAgent = (name: string, seed?: string) => Promise<Agent>;

const [serfPath = "serf", killsArgument = "8"] = process.argv.slice(2);
const killCount = Number(killsArgument);
const children = new Set<ChildProcess>();

async function startDndAgent(name: string, seed?: string): Promise<Agent> {
  const child = fork(
    new URL("member.js", import.meta.url),
    seed === undefined ? [name] : [name, seed],
  );
  children.add(child);

  const aliveNames = new Set<string>();
  let address = "";
  child.on("message", (message: ChildMessage) => {
    if (message.type === "started") {
      address = message.address;
    } else if (message.state === "alive") {
      aliveNames.add(message.name);
    } else if (message.state === "dead") {
      aliveNames.delete(message.name);
    }
  });

  await waitUntil("the member starts", () => address !== "");
  return { name, address, process: child, aliveNames };
}

async function startSerfAgent(name: string, seed?: string): Promise<Agent> {
  // Each agent has its own loopback address, so that all can use the default ports.
  const address = `127.0.1.${children.size + 1}`;
  const flags = ["-profile=lan", `-node=${name}`, `-bind=${address}`, `-rpc-addr=${address}:7373`];
  if (seed !== undefined) {
    flags.push(`-join=${seed}`);
  }
  const child = spawn(serfPath, ["agent", ...flags]);
  children.add(child);

  const aliveNames = new Set<string>();
  let isRunning = false;
  createInterface({ input: child.stdout }).on("line", (line) => {
    isRunning ||= line.includes("Serf agent running");

    const [, event, memberName = ""] = /EventMember(Join|Failed): (\S+)/.exec(line) ?? [];
    if (event === "Join") {
      aliveNames.add(memberName);
    } else if (event === "Failed") {
      aliveNames.delete(memberName);
    }
  });

  await waitUntil("serf starts", () => isRunning);
  return { name, address, process: child, aliveNames };
}

function hasConverged(agents: readonly Agent[]): boolean {
  return agents.every((observer) =>
    agents.every((agent) => agent === observer || observer.aliveNames.has(agent.name)),
  );
}

/** Repeatedly kills and replaces a member. Returns the detection times in seconds, sorted. */
async function measureDetection(startAgent: StartAgent): Promise<number[]> {
  const seed = await startAgent("0");
  const agents = [seed];
  let nextName = 1;
  const seconds: number[] = [];

  while (seconds.length < killCount) {
    while (agents.length < CLUSTER_SIZE) {
      agents.push(await startAgent(String(nextName++), seed.address));
    }
    await waitUntil("the members converge", () => hasConverged(agents));

    // Let gossip settle, and reach a random point of the protocol period.
    await setTimeout(2_000 + 1_000 * Math.random());

    // The victim is the oldest agent other than the seed.
    const [victim] = agents.splice(1, 1) as [Agent];
    const killedAtMs = performance.now();
    victim.process.kill("SIGKILL");
    await waitUntil("all detect the failure", () =>
      agents.every(({ aliveNames }) => !aliveNames.has(victim.name)),
    );
    seconds.push((performance.now() - killedAtMs) / 1_000);
  }

  return seconds.sort((a, b) => a - b);
}

function printSummary(label: string, sortedSeconds: readonly number[]): void {
  const median = sortedSeconds[Math.floor(sortedSeconds.length / 2)];
  const worst = sortedSeconds.at(-1);
  console.log(`${label}: median ${median?.toFixed(1)} s, worst ${worst?.toFixed(1)} s`);
}

try {
  const [dndSeconds, serfSeconds] = await Promise.all([
    measureDetection(startDndAgent),
    measureDetection(startSerfAgent),
  ]);
  printSummary("@dnd/gossip", dndSeconds);
  printSummary("serf", serfSeconds);
} finally {
  for (const child of children) {
    child.kill("SIGKILL");
  }
}
