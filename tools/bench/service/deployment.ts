// A cluster whose directories outlive the run. A run may be killed at any point, so the next one
// restores the original membership, and a manifest records how far the fill has come.
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { DndError } from "@dnd/client";
import { binOf, Cluster, type NodeProcess, randomLoopbackAddress } from "@dnd/harness";
import { MIN_TTL_SECONDS } from "./data_set.ts";
import { limitedHost, type Limits } from "../limits.ts";
import type { WORKLOADS } from "./workload.ts";

export interface DeploymentOptions extends Limits {
  dataDir: string;
  nodes: number;
  keys: number;
  workload: keyof typeof WORKLOADS;
  checkout?: string;
  cacheSize?: string;
}

interface Manifest {
  createdAt: number;
  workload: keyof typeof WORKLOADS;
  members: { address: string; peerPort: number }[];
  /** Every session below this index is stored. */
  filled: number;
  /** No session from this index on is stored. */
  attempted: number;
  /** Whether the other members have yet to join the first. */
  isAlone?: boolean;
  /** How many further sessions were written for a stopped member to miss. */
  missed?: number;
}

export class Deployment {
  /** The node that joins and leaves. */
  readonly extra: NodeProcess;
  /** The node that starts from a snapshot, as a cluster of its own. */
  readonly restored: NodeProcess;
  readonly directory: string;
  readonly manifest: Manifest;

  readonly #members: NodeProcess[];
  readonly #cluster: Cluster;
  readonly #manifestPath: string;

  constructor(options: DeploymentOptions) {
    mkdirSync(options.dataDir, { recursive: true });
    this.directory = options.dataDir;
    this.#manifestPath = join(options.dataDir, "manifest.json");
    this.manifest = loadManifest(this.#manifestPath, options);

    const settings = {
      "cache-size": options.cacheSize,
    };
    const flags = Object.entries(settings)
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => `--${name}=${value}`);
    this.#cluster = new Cluster({ redis: true, flags, logDirectory: options.dataDir });

    const bin = options.checkout === undefined ? undefined : binOf(options.checkout);
    const define = (name: string, address: string) => {
      const dataDir = join(options.dataDir, name);
      return this.#cluster.define(name, {
        bin,
        dataDir,
        host: limitedHost(address, dataDir, options),
      });
    };
    this.#members = this.manifest.members.map(({ address, peerPort }, index) =>
      Object.assign(define(`node${index + 1}`, address), { peerPort }),
    );
    this.extra = define("extra-node", randomLoopbackAddress());
    this.restored = define("restored-node", randomLoopbackAddress());
  }

  get members(): NodeProcess[] {
    return this.manifest.isAlone === true ? this.#members.slice(0, 1) : this.#members;
  }

  get seed(): NodeProcess {
    return this.members[0] as NodeProcess;
  }

  get running(): NodeProcess[] {
    return [...this.members, this.extra].filter((node) => node.isRunning);
  }

  async start(signal: AbortSignal): Promise<void> {
    await this.seed.start();
    await this.startMembers(this.members.slice(1));

    await poll(signal, async () => {
      const { members } = await this.seed.client.cluster();
      const leftover = members.find(({ name }) => name === this.extra.name);
      if (leftover !== undefined) {
        await this.seed.client.forget(leftover.id);
      }
      return this.isSettled();
    });
    this.#wipeExtra();
  }

  /** Starts members with the first one as their seed, and waits until they listen. */
  async startMembers(nodes: readonly NodeProcess[]): Promise<void> {
    await Promise.all(nodes.map((node) => node.start(node === this.seed ? [] : [this.seed])));
    this.save({
      members: this.#members.map(({ host, peerPort }) => ({ address: host.address, peerPort })),
    });
  }

  async startExtra(): Promise<void> {
    if (this.extra.isRunning) {
      throw new Error("The node of an earlier join has not left");
    }
    this.#wipeExtra();
    await this.extra.start(this.members);
  }

  /** Whether the running nodes are the only members, are ready, and have nothing to transfer. */
  async isSettled(): Promise<boolean> {
    const { running } = this;
    for (const { client } of running) {
      if (!(await client.readiness()).ready) {
        return false;
      }
      const { members, health, pendingPartitions } = await client.ring();
      if (members.length !== running.length || health !== "healthy" || pendingPartitions > 0) {
        return false;
      }
    }
    return true;
  }

  save(change: Partial<Manifest>): void {
    const temporaryPath = `${this.#manifestPath}.tmp`;
    writeFileSync(temporaryPath, JSON.stringify(Object.assign(this.manifest, change)));
    renameSync(temporaryPath, this.#manifestPath);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.members.map((node) => node.stop()));
    await this.#cluster.close();
  }

  #wipeExtra(): void {
    rmSync(this.extra.dataDir, { recursive: true, force: true });
  }
}

/** Waits for a condition. A busy node may fail the requests of one attempt, which is repeated. */
export async function poll(signal: AbortSignal, condition: () => Promise<boolean>): Promise<void> {
  const attempt = () =>
    condition().catch((error: unknown) => {
      if (error instanceof DndError) {
        return false;
      }
      throw error;
    });

  const startedAt = performance.now();
  while (!(await attempt())) {
    // Asking costs the nodes CPU time, so a long wait asks less often.
    await setTimeout(100 + (performance.now() - startedAt) / 100, undefined, { signal });
  }
  signal.throwIfAborted();
}

export function waitUntilReady(node: NodeProcess, signal: AbortSignal): Promise<void> {
  return poll(signal, async () => {
    node.assertRunning();
    return (await node.client.readiness()).ready;
  });
}

/** Crashes a node, and deletes its data directory. */
export async function wipe(node: NodeProcess): Promise<void> {
  await node.kill();
  await rm(node.dataDir, { recursive: true, force: true });
}

function loadManifest(
  path: string,
  { dataDir, nodes, keys, workload }: DeploymentOptions,
): Manifest {
  if (!existsSync(path)) {
    const members = Array.from({ length: nodes }, () => ({
      address: randomLoopbackAddress(),
      peerPort: 0,
    }));
    return { createdAt: Date.now(), workload, members, filled: 0, attempted: 0 };
  }

  const manifest = JSON.parse(readFileSync(path, "utf8")) as Manifest;
  const refusal = (reason: string) =>
    new RangeError(`Cannot reuse ${dataDir}: ${reason}. Delete it, or pass another --data-dir`);
  if (manifest.members.length !== nodes) {
    throw refusal(`it was filled with --nodes ${manifest.members.length}, not ${nodes}`);
  }
  if (manifest.workload !== workload) {
    throw refusal(`it was not filled with --workload ${workload}`);
  }
  if (manifest.attempted > keys) {
    throw refusal(`it has ${manifest.attempted} sessions, and cannot shrink to ${keys}`);
  }
  if (Date.now() - manifest.createdAt > 1000 * MIN_TTL_SECONDS) {
    throw refusal("its sessions have begun to expire");
  }
  return manifest;
}
