// Clusters of real components in one process, with an in-memory transport and in-memory stores.
//
// While a cluster exists, time is virtual: it advances only when nothing else is left to do. No
// timeout of the code under test therefore depends on the speed of the machine.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { EventEmitter } from "node:events";
import { type ConsistencyLevel, DndError, type StoredValue } from "@dnd/api";
import { abortAfter, Pacer, setTimerSource, sleep, TaskList, type WorkContext } from "@dnd/async";
import { type Entry, type EntryHeader, partitionOf, type RpcName } from "@dnd/protocol";
import { VersionedMap } from "@dnd/store";
import { install } from "@sinonjs/fake-timers";
import { MemoryLevel } from "memory-level";
import { update } from "./atomic/update.ts";
import { ClientRequest } from "./gate/client_request.ts";
import { createComponents, type NodeComponents } from "./components.ts";
import { liveEntryOf, liveHeaderOf, read as readKey } from "./coordinator/read.ts";
import { Gate } from "./gate/gate.ts";
import { type Access, Permit } from "./gate/permit.ts";
import { StartupBarrier } from "./gate/startup_barrier.ts";
import type { ExecuteOptions } from "./request_coordinator.ts";
import type { Consistency } from "./coordinator/exchange/levels.ts";
import { soleResult, type WriteAck, type WriteOperation } from "./coordinator/operation.ts";
import { write } from "./coordinator/write.ts";
import type { ReplicationEmitter } from "./events.ts";
import { createRpcHandler } from "./handlers.ts";
import type { Peer } from "./peer.ts";
import type { ReplicationFactor } from "./placement/consistent_hashing.ts";
import { ALL_PARTITIONS } from "./placement/partition_set.ts";
import { Placement } from "./placement/placement.ts";
import { Replicator } from "./replicator.ts";
import { notDeliveredError, type PeerTransport, type TransportRequest } from "./rpc/transport.ts";

const DEADLINE_MS = 60_000;
const POLL_INTERVAL_MS = 20;

const realSetImmediate = setImmediate;

/** Replaces the timers and clocks of the process. Returns a function that restores them. */
function startVirtualTime(): () => void {
  setTimerSource(globalThis);
  const clock = install({
    now: Date.now(),
    toFake: [
      "setTimeout",
      "clearTimeout",
      "setInterval",
      "clearInterval",
      "setImmediate",
      "Date",
      "performance",
    ],
    shouldClearNativeTimers: true,
  });

  let isRunning = true;
  const advance = () => {
    if (isRunning) {
      clock.next();
      realSetImmediate(advance);
    }
  };
  realSetImmediate(advance);

  return () => {
    isRunning = false;
    clock.uninstall();
  };
}

export interface RecordedRpc extends TransportRequest {
  from: string;
  to: string;
}

interface Endpoint {
  member: Peer;
  handleRpc(name: RpcName, body: Uint8Array): Promise<Uint8Array>;
  membersChanged(): void;
}

/** Stands in for both gossip and the HTTP transport. */
export class TestNetwork {
  /** Every RPC that was sent, in order. */
  readonly rpcs: RecordedRpc[] = [];
  /** Runs before each RPC is delivered, and can delay it or make it fail. */
  intercept: (rpc: RecordedRpc) => Promise<void> | void = () => {};
  /** Runs the receiver's handler, and can delay its response. */
  deliver: (rpc: RecordedRpc, handle: () => Promise<Uint8Array>) => Promise<Uint8Array> = (
    _rpc,
    handle,
  ) => handle();
  readonly #endpoints = new Map<string, Endpoint>();

  attach(id: string, endpoint: Omit<Endpoint, "member">, group?: string): void {
    this.#endpoints.set(id, { ...endpoint, member: { id, group, address: id, isAlive: true } });
    this.#notifyAll();
  }

  detach(id: string): void {
    this.#endpoints.delete(id);
    this.#notifyAll();
  }

  /** Changes what gossip reports about a member. One that is not alive also refuses RPCs. */
  update(id: string, change: Partial<Peer>): void {
    const endpoint = this.#endpoints.get(id);
    assert(endpoint, `${id} is not attached`);
    endpoint.member = { ...endpoint.member, ...change };
    this.#notifyAll();
  }

  peersOf(id: string): Peer[] {
    return [...this.#endpoints.values()]
      .map(({ member }) => member)
      .filter((peer) => peer.id !== id);
  }

  transportOf(from: string): PeerTransport {
    return async ({ id: to }, request) => {
      const rpc = { ...request, from, to };
      this.rpcs.push(rpc);
      await this.intercept(rpc);

      const endpoint = this.#endpoints.get(to);
      if (endpoint?.member.isAlive !== true) {
        throw notDeliveredError(`${to} refused the connection`);
      }
      return this.deliver(rpc, () => endpoint.handleRpc(rpc.name, rpc.body));
    };
  }

  #notifyAll(): void {
    for (const endpoint of this.#endpoints.values()) {
      endpoint.membersChanged();
    }
  }
}

export interface TestNode extends NodeComponents {
  readonly id: string;
  readonly level: MemoryLevel;
  /** Only backs the permits of {@linkcode permitFor}. */
  readonly gate: Gate;
}

interface MapOptions {
  readonly testCacheBytes?: number;
}

/** Returns a gate whose startup ends by itself. The caller closes it. */
export function gateOf(node: NodeComponents, consistency?: ConsistencyLevel): Gate {
  const progress = { hasCaughtUp: () => true, isClockSettled: () => true };
  return new Gate(node, new StartupBarrier(node.placement, progress), { consistency });
}

/** For tests of what a node reads from its disk. */
export const WITHOUT_CACHE: MapOptions = { testCacheBytes: 0 };

/**
 * A balanced cluster without maintenance loops. Nothing is repaired or moved in the background, so
 * a test sees exactly what the function under test has done.
 */
export class StaticCluster {
  readonly network: TestNetwork = new TestNetwork();
  readonly nodes: TestNode[] = [];
  readonly #stopVirtualTime = startVirtualTime();
  readonly #mapOptions: MapOptions;

  constructor(mapOptions: MapOptions = {}) {
    this.#mapOptions = mapOptions;
  }

  static async create(
    size: number,
    replicationFactor: ReplicationFactor = 3,
    mapOptions: MapOptions = {},
  ): Promise<StaticCluster> {
    const cluster = new StaticCluster(mapOptions);
    for (let index = 0; index < size; index++) {
      await cluster.add();
    }

    cluster.node(0).placement.setReplicationFactor(replicationFactor, Date.now());
    await cluster.syncRoutingTables();
    for (const { placement } of cluster.nodes) {
      const assigned = ALL_PARTITIONS.filter((partition) => placement.isAssigned(partition));
      placement.transition("startBootstrap", assigned);
      placement.transition("finishBootstrap", assigned);
    }
    await cluster.syncRoutingTables();
    return cluster;
  }

  /** Adds a member that has no partitions yet. */
  async add(): Promise<TestNode> {
    const { network } = this;
    const id = `node${this.nodes.length}`;
    const work = { pacer: new Pacer(), tasks: new TaskList() };
    const level = new MemoryLevel();
    const map = await VersionedMap.open(level, { ...work, ...this.#mapOptions });
    const placement = new Placement({
      self: { id },
      peers: () => network.peersOf(id),
      savePlacement: async () => {},
    });
    const events: ReplicationEmitter = new EventEmitter();
    const transport = network.transportOf(id);
    const components = createComponents(placement, events, { ...work, map, transport });
    const node = { id, level, ...components, gate: gateOf(components) };
    node.gate.startup.close();
    await node.intents.load();

    const localStatus = async () => ({
      inSyncPartitions: placement.states.inSync.toBytes(),
      keyCount: map.size,
      pendingPartitions: 0,
      purgingPartitions: 0,
      issues: [],
      tasks: [],
      readsPerSecond: 0,
      writesPerSecond: 0,
      tombstoneCount: 0,
    });
    network.attach(id, {
      handleRpc: createRpcHandler({ ...node, localStatus }),
      membersChanged() {
        placement.updateAssignment();
        node.rpc.membersChanged();
        node.hintDelivery.membersChanged();
      },
    });
    this.nodes.push(node);
    return node;
  }

  node(index: number): TestNode {
    const node = this.nodes[index];
    assert(node, `There is no node ${index}`);
    return node;
  }

  /** The three replicas of a key in order of preference, and a node that is not a replica. */
  rolesFor(key: string): Record<"first" | "second" | "third" | "outsider", TestNode> {
    const ids = this.node(0).placement.preferenceList(partitionOf(key));
    const [first, second, third] = ids.map((id) => this.nodes.find((node) => node.id === id));
    const outsider = this.nodes.find(({ id }) => !ids.includes(id));
    assert(first && second && third && outsider, "The cluster needs at least four nodes");
    return { first, second, third, outsider };
  }

  /** Makes nodes unreachable, and reports them as down. */
  stop(...nodes: TestNode[]): void {
    for (const { id } of nodes) {
      this.network.update(id, { isAlive: false });
    }
  }

  async syncRoutingTables(): Promise<void> {
    for (const source of this.nodes) {
      for (const { placement } of this.nodes) {
        await placement.mergeRoutingTable(source.placement.routingTable.toMessage());
      }
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { map, rpc, changeFeed, hintDelivery } of this.nodes) {
      await hintDelivery.close();
      rpc.close();
      changeFeed.close();
      await map.close();
    }
    this.#stopVirtualTime();
  }
}

/** Pauses one node of a cluster, as SIGSTOP does: its timers and messages wait until it resumes. */
export class PausableNode {
  readonly #isOnNode = new AsyncLocalStorage<boolean>();
  /** The callbacks that have become due during the pause, by their timer. */
  #dueCallbacks: Map<unknown, () => void> | undefined;

  constructor(network: TestNetwork, id: string) {
    const gated = <T>(start: (callback: () => void) => T, callback: () => void): T => {
      const isOnNode = this.#isOnNode.getStore() === true;
      const run = () => this.#isOnNode.run(isOnNode, callback);
      const timer: T = start(() => (isOnNode ? this.#whenRunning(timer, run) : run()));
      return timer;
    };
    const clear = (timer: NodeJS.Timeout | undefined) => {
      this.#dueCallbacks?.delete(timer);
      clearTimeout(timer);
    };
    setTimerSource({
      process,
      setTimeout: (callback, delayMs) => gated((run) => setTimeout(run, delayMs), callback),
      setInterval: (callback, delayMs) => gated((run) => setInterval(run, delayMs), callback),
      setImmediate: (callback) => gated((run) => setImmediate(run), callback),
      clearTimeout: clear,
      clearInterval: clear,
      performance,
    });

    const running = () => new Promise<void>((resolve) => this.#whenRunning(resolve, resolve));
    network.deliver = async ({ from, to }, handle) => {
      if (to === id) {
        await running();
      }
      const response = await this.#isOnNode.run(to === id, handle);
      if (from === id || to === id) {
        await running();
      }
      return response;
    };
  }

  /** Runs code as part of the node, so that its timers stand still during a pause. */
  run<T>(work: () => T): T {
    return this.#isOnNode.run(true, work);
  }

  pause(): void {
    this.#dueCallbacks ??= new Map();
  }

  resume(): void {
    for (const callback of this.#dueCallbacks?.values() ?? []) {
      callback();
    }
    this.#dueCallbacks = undefined;
  }

  [Symbol.dispose](): void {
    this.resume();
    this.#isOnNode.disable();
    setTimerSource(globalThis);
  }

  #whenRunning(key: unknown, callback: () => void): void {
    if (this.#dueCallbacks === undefined) {
      callback();
    } else {
      this.#dueCallbacks.set(key, callback);
    }
  }
}

export interface LiveNode extends WorkContext {
  readonly id: string;
  readonly group: string | undefined;
  readonly map: VersionedMap;
  replicator: Replicator;
  savedPlacement?: Uint8Array;
}

/** A cluster of complete replicators, which sync and rebalance in the background. */
export class LiveCluster {
  readonly network: TestNetwork = new TestNetwork();
  readonly nodes: LiveNode[] = [];
  /** Runs whenever a node has saved its placement. */
  onSave: (node: LiveNode) => void = () => {};
  readonly #replicationFactor: ReplicationFactor;
  readonly #stopVirtualTime = startVirtualTime();
  #addedCount = 0;

  constructor(replicationFactor: ReplicationFactor = 3) {
    this.#replicationFactor = replicationFactor;
  }

  /** Does what gossip does when a member leaves or is forgotten. */
  async remove(node: LiveNode): Promise<void> {
    await this.stop(node);
    await node.map.close();
    this.nodes.splice(this.nodes.indexOf(node), 1);
    this.network.detach(node.id);
    await Promise.all(
      this.nodes.map(({ replicator }) => replicator.membership.memberRemoved(node.id)),
    );
  }

  /**
   * Starts a node. The first one founds the cluster, and is in sync when this resolves. The others
   * know their peers at once, and fetch the routing table from them.
   */
  async add(group?: string): Promise<LiveNode> {
    const work = { pacer: new Pacer(), tasks: new TaskList() };
    const node = {
      ...work,
      id: `node${this.#addedCount++}`,
      group,
      map: await VersionedMap.open(new MemoryLevel(), work),
    } as LiveNode;
    this.nodes.push(node);
    this.start(node);
    if (this.nodes.length === 1) {
      await node.replicator.membership.found();
      await this.untilBalanced();
    }
    return node;
  }

  /** Starts nodes, and waits until they have rebalanced. */
  async addBalanced(count: number, groups: readonly string[] = []): Promise<LiveNode[]> {
    const added: LiveNode[] = [];
    while (added.length < count) {
      added.push(await this.add(groups[added.length]));
    }
    await this.untilBalanced();
    return added;
  }

  /** Starts a node's replicator from its last saved placement. */
  start(node: LiveNode): void {
    const { id, group } = node;
    const replicator = new Replicator({
      ...node,
      self: { id, group },
      replicationFactor: this.#replicationFactor,
      peers: () => this.network.peersOf(id),
      transport: this.network.transportOf(id),
      savePlacement: async (bytes) => {
        node.savedPlacement = bytes;
        this.onSave(node);
      },
    });
    node.replicator = replicator;
    this.network.attach(
      id,
      {
        handleRpc: replicator.handleRpc,
        membersChanged: () => replicator.membership.membersChanged(),
      },
      group,
    );
  }

  async stop({ id, replicator }: LiveNode): Promise<void> {
    this.network.update(id, { isAlive: false });
    await replicator.close();
  }

  untilBalanced(): Promise<void> {
    return until("no partition is pending", () =>
      this.nodes.every(({ replicator }) => replicator.status.pendingPartitions === 0),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.nodes.map(({ replicator }) => replicator.close()));
    await Promise.all(this.nodes.map(({ map }) => map.close()));
    this.#stopVirtualTime();
  }
}

/** A request that never gets a response, as if a firewall dropped its packets. */
export function blackhole(): Promise<never> {
  return new Promise(() => {});
}

/** Waits until a condition holds, and fails if it does not within a minute. */
export async function until(
  description: string,
  condition: () => boolean | Promise<boolean>,
): Promise<void> {
  const deadline = Date.now() + DEADLINE_MS;
  while (!(await condition())) {
    assert(Date.now() < deadline, `Timed out waiting until ${description}`);
    await sleep(POLL_INTERVAL_MS);
  }
}

/** The coordinator takes the request, and the functions below it take the signal. */
interface TimeLimit {
  request: ClientRequest;
  signal: AbortSignal;
}

export function timeLimit(timeoutMs: number): TimeLimit {
  return { request: new ClientRequest({ timeoutMs }), signal: abortAfter(timeoutMs) };
}

/** Request options for a request that should succeed. */
export function patiently(): TimeLimit {
  return timeLimit(DEADLINE_MS);
}

/** Request options for a request that can only time out. */
export function briefly(): TimeLimit {
  return timeLimit(1_000);
}

/** The consistency of one operation, for the functions below the coordinator. */
export function at(
  level: ConsistencyLevel,
  { signal }: { signal: AbortSignal } = patiently(),
): Consistency {
  return { level, signal };
}

/** Resolves to the error of a request that must fail. */
export async function failureOf(request: Promise<unknown>): Promise<DndError> {
  const error: unknown = await request.then(
    () => assert.fail("The request succeeded"),
    (reason: unknown) => reason,
  );
  assert(error instanceof DndError, error as Error);
  return error;
}

export function textEntry(key: string, text: string): StoredValue & { key: string } {
  return { key, value: Buffer.from(text), contentType: "text/plain" };
}

export function textOf(entry: Entry | undefined): string | undefined {
  return entry?.value && Buffer.from(entry.value).toString();
}

/** Writes the keys `user/0`, `user/1` and so on directly into a store. */
export async function fill(map: VersionedMap, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, index) => `user/${index}`);
  await Promise.all(keys.map((key) => map.set(key, key)));
  return keys;
}

type TestOptions = ExecuteOptions & { signal: AbortSignal };

/** Coordinates one unconditional write, by default at the level `one`. */
export async function put(
  node: TestNode,
  content: StoredValue & { key: string },
  { ttlMs, w = "one", signal, request = new ClientRequest() }: TestOptions & { ttlMs?: number },
): Promise<WriteAck> {
  const run = [{ op: "put", ttlMs, ...content }] as const;
  const access = { kind: "write", level: w, bytes: 0, keys: [content.key] } as const;
  const { results } = await write(node, run, permitFor(node, request, access, signal));
  return soleResult(results);
}

/** Returns a permit for which the gate has not been asked. */
export function permitFor(
  { gate }: TestNode,
  request: ClientRequest,
  access: Access,
  signal: AbortSignal,
): Permit {
  return new Permit(gate.issuer, request, access, signal).begin("running");
}

/** Coordinates one update. */
export async function applyOperation(
  node: TestNode,
  operation: WriteOperation,
  options: TestOptions,
): Promise<WriteAck> {
  const { request = new ClientRequest(), signal } = options;
  const access = { kind: "update", level: "quorum", bytes: 0, keys: [operation.key] } as const;
  const permit = permitFor(node, request, access, signal);
  const answer = await update(node, [operation], permit, options);
  request.recordAnswer(answer);
  return soleResult(answer.results) as WriteAck;
}

/** Coordinates one read. */
export async function read(
  node: TestNode,
  key: string,
  consistency: Consistency,
): Promise<Entry | undefined> {
  return liveEntryOf(await readKey(node, key, "value", consistency), node.map.clock);
}

export async function readHeader(
  node: TestNode,
  key: string,
  consistency: Consistency,
  detail: "header" | "type",
): Promise<EntryHeader | undefined> {
  return liveHeaderOf(await readKey(node, key, detail, consistency), node.map.clock);
}
