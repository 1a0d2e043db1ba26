// Two clusters, without and with a renewal slack, take turns at the same kind of page views.
import assert from "node:assert/strict";
import { Cluster, type NodeProcess, sample, startCluster, sum } from "@dnd/harness";
import { RedisStore } from "connect-redis";
import { createClient } from "redis";
import { serverCpuMs, type Settings, waitUntilIdle } from "../comparison/measure.ts";
import { NODE_COUNT, runWorkers, type Sample } from "../comparison/systems/system.ts";
import { readCounters } from "../scale/scaling/traffic.ts";
import { User } from "./users.ts";

const USER_COUNT = 1000;
const PEAK_CONCURRENCY = 64;

export interface Trial extends Sample {
  /** Per page view, on all nodes together. */
  cpuMs: number;
  /** Per page view, on all nodes together. */
  commits: number;
}

export interface Row {
  slack: string;
  concurrency: number;
  trials: Trial[];
}

interface Site {
  slack: string;
  nodes: NodeProcess[];
  /** The users without a page view in flight, in the order of their turns. */
  users: User[];
}

/** Prints its progress. Rejects as soon as a page view fails. */
export async function measureSessions(slack: string, settings: Settings): Promise<Row[]> {
  await using cluster = new Cluster();
  const sites = await Promise.all([
    startSite(cluster, "off", []),
    startSite(cluster, slack, [`--redis-renewal-slack=${slack}`]),
  ]);

  console.log("Warm-up");
  for (const site of sites) {
    await runTrial(site, PEAK_CONCURRENCY, settings.warmUpSeconds);
  }

  const rows = [PEAK_CONCURRENCY, 1].flatMap((concurrency) =>
    sites.map((site) => ({ site, slack: site.slack, concurrency, trials: new Array<Trial>() })),
  );
  for (let round = 1; round <= settings.rounds; round++) {
    console.log(`Round ${round} of ${settings.rounds}`);
    for (const { site, concurrency, trials } of round % 2 === 0 ? rows : rows.toReversed()) {
      trials.push(await runTrial(site, concurrency, settings.seconds));
    }
  }
  return rows;
}

async function startSite(cluster: Cluster, slack: string, flags: string[]): Promise<Site> {
  const options = { redis: true, flags: ["--log-level=error", ...flags] };
  const nodes = Array.from({ length: NODE_COUNT }, (_, index) =>
    cluster.define(`slack-${slack}-${index + 1}`, options),
  );
  await startCluster(nodes);
  return { slack, nodes, users: Array.from({ length: USER_COUNT }, () => new User()) };
}

async function runTrial(site: Site, concurrency: number, seconds: number): Promise<Trial> {
  const servers = { pids: site.nodes.map(({ pid }) => pid) };
  const countCommits = async () => sum((await readCounters(site.nodes)).commits);

  const commitsBefore = await countCommits();
  const cpuMsBefore = serverCpuMs(servers);
  const views = await viewPages(site, concurrency, seconds);
  await waitUntilIdle(servers);

  return {
    ...views,
    cpuMs: (serverCpuMs(servers) - cpuMsBefore) / views.requestCount,
    commits: ((await countCommits()) - commitsBefore) / views.requestCount,
  };
}

async function viewPages(site: Site, concurrency: number, seconds: number): Promise<Sample> {
  const { nodes, users } = site;
  const clients = await Promise.all(
    nodes.map(({ redisUrl }) => createClient({ url: redisUrl }).connect()),
  );
  const stores = clients.map((client) => new RedisStore({ client }));

  try {
    return await runWorkers({ concurrency, seconds }, async () => {
      const user = users.shift();
      assert(user !== undefined, "There are more workers than users");
      await user.view(user.advance(), sample(stores));
      users.push(user);
    });
  } finally {
    for (const client of clients) {
      client.destroy();
    }
  }
}
