// Mocha fixtures. Each registers the hooks that stop its nodes and remove their data, which run
// even if a test fails or times out.
import { randomUUID } from "node:crypto";
import { mkdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Disk,
  type DiskOptions,
  NodeProcess,
  type NodeProcessOptions,
  randomLoopbackAddress,
  TEST_TIMEOUT_MS,
} from "@dnd/harness";
import { createNode, type DndNode, type NodeOptions } from "@dnd/server";
import { skip } from "./prerequisites.ts";

export interface NodeProcesses {
  /** Defines a node without starting it. By default it gets an empty data directory. */
  define: (name: string, options?: NodeProcessOptions) => NodeProcess;
}

export interface EmbeddedNodes {
  /** Starts a node. Within a test, the same `directoryName` restarts it on the same data. */
  start: (directoryName: string, options?: NodeOptions) => Promise<DndNode>;
}

/** Lets a suite run nodes in child processes, which all its tests share. */
export function useNodeProcesses(suite: Mocha.Suite): NodeProcesses {
  const directory = temporaryPath();
  const nodes: NodeProcess[] = [];

  suite.timeout(TEST_TIMEOUT_MS);
  suite.beforeAll(() => mkdir(directory));
  suite.afterAll(async () => {
    await Promise.all(nodes.map((node) => node.kill()));
    await rm(directory, { recursive: true, force: true });
  });

  return {
    define(name, { flags = [], ...options } = {}) {
      const node = new NodeProcess(name, {
        dataDir: join(directory, name),
        // In a process that lives for seconds, the optimizing compiler costs more than it saves.
        execArgv: ["--no-opt"],
        flags: ["--profile=local", "--log-level=error", ...flags],
        ...options,
      });
      nodes.push(node);
      return node;
    },
  };
}

/**
 * Mounts an empty file system for the duration of a suite, or skips the suite if it cannot. Call
 * this before `useNodeProcesses()`, so that the disk is released first.
 */
export function useDisk(suite: Mocha.Suite, options: DiskOptions): Disk {
  const disk = new Disk();

  suite.beforeAll(function () {
    try {
      disk.mount(options);
    } catch {
      skip(this, `this test needs the privilege to mount a file system (${options.type})`);
    }
  });
  suite.afterAll(() => disk.remove());

  return disk;
}

/** Lets each test of a suite start persistent nodes in this process. They last for one test. */
export function useEmbeddedNodes(suite: Mocha.Suite): EmbeddedNodes {
  const directory = temporaryPath();
  const nodes: DndNode[] = [];

  suite.timeout(TEST_TIMEOUT_MS);
  suite.beforeEach(() => mkdir(directory));
  suite.afterEach(async () => {
    await Promise.all(nodes.splice(0).map((node) => node.close()));
    await rm(directory, { recursive: true, force: true });
  });

  return {
    async start(directoryName, options = {}) {
      const dataDir = join(directory, directoryName);
      const node = await createNode({ address: randomLoopbackAddress(), dataDir, ...options });
      nodes.push(node);
      return node;
    },
  };
}

/** Returns an unused path in the system's temporary directory. */
export function temporaryPath(): string {
  return join(tmpdir(), `dnd-test-${randomUUID()}`);
}
