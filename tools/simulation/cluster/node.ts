import { Pacer, TaskList, type WorkContext } from "@dnd/async";
import { BUCKETS_PER_PARTITION, type EntryHeader, PARTITION_COUNT } from "@dnd/protocol";
import { type Peer, type ReplicationFactor, Replicator } from "@dnd/replication";
import { VersionedMap } from "@dnd/store";
import { Clock } from "@dnd/store/replica";
import { randomInt } from "../prng.ts";
import { pickSetting, sleep } from "../virtual_time.ts";
import { SimulatedDisk } from "./disk.ts";
import { assertNoProgrammingError, InjectedFault } from "./errors.ts";
import { MemberTable } from "./member_table.ts";
import type { SimulatedNetwork } from "./network.ts";
import { SimulatedSnapshots, type SnapshotStep } from "./snapshots.ts";

/** From room for a few headers to room for everything, in bytes. */
const CACHE_SIZES = [2_000, 4_000, 10_000, 100_000, 4_000_000];

interface NodeOptions {
  network: SimulatedNetwork;
  /** The replication factor to use if this node founds the cluster. */
  replicationFactor: ReplicationFactor;
  /** How far the node's clock is ahead of the virtual time. */
  clockOffsetMs: number;
  zone: string | undefined;
  host: string | undefined;
  group: string | undefined;
  /** How long a member may be down before this node replaces it. Undefined for never. */
  replaceAfterMs: number | undefined;
  isEphemeral: boolean | undefined;
  /** Undefined for a random size at every start. */
  cacheBytes: number | undefined;
  maxReceipts: number | undefined;
  /** Called when this node decides to replace a member. */
  onReplace: (id: string) => void;
  /** Called before this node deletes a record without a tombstone, except for a quarantine. */
  onPurge: (header: EntryHeader) => void;
  onSnapshotInstall: () => void;
  /** Called when a process has started, to found the cluster or to contact the seeds. */
  onStart: () => Promise<void>;
}

/** The state that a crash destroys. */
interface Process extends WorkContext {
  map: VersionedMap;
  replicator: Replicator;
  snapshots: SimulatedSnapshots | undefined;
  isJoining: boolean;
  isRejoining: boolean;
}

/** A real store and a real replicator on a simulated disk. It is down until it is started. */
export class SimulatedNode {
  readonly id: string;
  readonly zone: string | undefined;
  readonly host: string | undefined;
  /** Its replica group. A change takes effect at the next start. */
  group: string | undefined;
  /** The name that its peers see. Default: its id. */
  name: string | undefined;
  readonly members: MemberTable = new MemberTable((id) => this.#onRemoval(id));
  /** The member list that the replicator sees. `SimulatedMembership` keeps it up to date. */
  peers: readonly Peer[] = [];
  /** The nodes that it contacts first. Default: all, as with one DNS name for the cluster. */
  seeds: readonly SimulatedNode[] | undefined;
  /** Whether the node has saved the cluster's id. Until then, it takes no part in gossip. */
  hasClusterId = false;
  /** Whether it joins with the data of another cluster, as with `--move-to`. */
  isMoving = false;
  /** Whether the peers are told that this node is being decommissioned. */
  isLeaving = false;
  /** How far the node's wall clock is ahead of the virtual time. A change is a step. */
  clockOffsetMs: number;
  /** The store and the saved placement. A fault may replace them while the node is down. */
  disk: SimulatedDisk = new SimulatedDisk();
  savedPlacement: Uint8Array | undefined;
  /** Makes every save of the placement take this much longer. */
  saveLatencyMs = 0;
  /** Whether the disk has no space for values. */
  isDiskFull = false;
  /** The size that its store claims. A process that starts without one has no snapshots. */
  snapshotBytes: number | undefined;
  /** Runs at each step of a snapshot, which it may delay or fail. */
  onSnapshotStep: (step: SnapshotStep) => void | Promise<void> = () => {};
  /** For each snapshot that it has tried to fetch: `installed`, or the message of the failure. */
  readonly snapshotResults: string[] = [];
  /** The stores that its quarantines have filled, the oldest first. */
  readonly quarantineDisks: SimulatedDisk[] = [];
  /** How many quarantined entries the node has reported. */
  quarantinedCount = 0;
  /** How many partitions it has reported as having lost every in-sync replica. */
  lostPartitionCount = 0;

  readonly #options: NodeOptions;
  #process: Process | undefined;
  #lastInMajorityAt: number | undefined;

  constructor(id: string, options: NodeOptions) {
    this.id = id;
    this.zone = options.zone;
    this.host = options.host;
    this.group = options.group;
    this.clockOffsetMs = options.clockOffsetMs;
    this.#options = options;
    this.members.apply(id, { generation: 0, isRemoved: false });
  }

  /** The store that the latest quarantine has filled. */
  get quarantineDisk(): SimulatedDisk | undefined {
    return this.quarantineDisks.at(-1);
  }

  get isUp(): boolean {
    return this.#process !== undefined;
  }

  /** @throws {Error} if the node is down */
  get map(): VersionedMap {
    return this.#runningProcess().map;
  }

  /** @throws {Error} if the node is down */
  get replicator(): Replicator {
    return this.#runningProcess().replicator;
  }

  /** @throws {Error} if the node is down */
  get pacer(): Pacer {
    return this.#runningProcess().pacer;
  }

  /** @throws {Error} if the node is down */
  get tasks(): TaskList {
    return this.#runningProcess().tasks;
  }

  get snapshots(): SimulatedSnapshots | undefined {
    return this.#process?.snapshots;
  }

  /** Starts a new process on the node's disk. */
  async start(): Promise<void> {
    const { network, replicationFactor, replaceAfterMs, isEphemeral, maxReceipts } = this.#options;
    const clock = new Clock({ wallClock: () => Date.now() + this.clockOffsetMs });
    const work = { pacer: new Pacer(), tasks: new TaskList() };
    const { witness } = this.disk;
    const snapshots = this.snapshotBytes === undefined ? undefined : new SimulatedSnapshots(this);
    const testCacheBytes = this.#options.cacheBytes ?? pickSetting(CACHE_SIZES);
    const mapOptions = { ...work, clock, witness, snapshots, testCacheBytes };
    const map = await VersionedMap.open(this.disk, mapOptions);
    map.disk.availableBytes = async () => (this.isDiskFull ? 0 : Infinity);

    const purge = map.purge.bind(map);
    map.purge = (headers) => {
      if (this.#process?.map === map) {
        // A handoff passes the headers that it has scanned.
        (headers as EntryHeader[])
          .filter(
            ({ key, version }) => !this.quarantineDisks.some((disk) => disk.has(key, version)),
          )
          .forEach(this.#options.onPurge);
      }
      return purge(headers);
    };

    // The promises of a crashed process keep running, so they must be kept from having any effect.
    const assertRunning = () => {
      if (this.#process?.map !== map) {
        throw new InjectedFault(`This process of ${this.id} has ended`);
      }
    };

    let lastSave = Promise.resolve();
    const savePlacement = (bytes: Uint8Array) => {
      lastSave = lastSave.then(async () => {
        await sleep(1 + randomInt(5) + this.saveLatencyMs);
        assertRunning();
        this.savedPlacement = bytes;
      });
      return lastSave;
    };

    const removeMember = async ({ id }: Peer) => {
      assertRunning();
      this.members.remove(id);
      this.#options.onReplace(id);
    };

    this.members.setGroup(this.id, this.group);
    const replicator = new Replicator({
      ...work,
      map,
      self: { id: this.id, zone: this.zone, host: this.host, group: this.group },
      replicationFactor,
      replacement:
        replaceAfterMs === undefined ? undefined : { afterMs: replaceAfterMs, removeMember },
      isEphemeral,
      maxReceipts,
      onInitialize: ({ lost }) => {
        this.lostPartitionCount += lost;
        return Promise.resolve();
      },
      peers: () => this.peers,
      savedPlacement: this.savedPlacement,
      lacksClusterId: !this.hasClusterId,
      savePlacement,
      lastInMajorityAt: this.#lastInMajorityAt,
      quarantineLocation: () => {
        this.quarantineDisks.push(new SimulatedDisk());
        return this.quarantineDisk;
      },
      hasDeparted: (id) => this.members.isRemoved(id),
      transport: network.createTransport(this.id, assertRunning),
    });
    replicator.events.on("syncFailure", ({ error }) => assertNoProgrammingError(error));
    replicator.events.on("quarantine", ({ count }) => (this.quarantinedCount += count));
    replicator.events.on("snapshotInstall", () => {
      this.snapshotResults.push("installed");
      this.#options.onSnapshotInstall();
    });
    replicator.events.on("snapshotFailure", ({ error }) => {
      assertNoProgrammingError(error);
      this.snapshotResults.push(error.message);
    });
    this.#process = { ...work, map, replicator, snapshots, isJoining: false, isRejoining: false };
    replicator.membership.membersChanged();
    await this.#options.onStart();
  }

  /** Founds the cluster, as `dnd init` does. */
  async found(): Promise<void> {
    await this.replicator.membership.found();
    this.hasClusterId = true;
  }

  /** Saves a member's routing table, and then the cluster's id. Neither knows the other yet. */
  async joinThrough(seed: SimulatedNode): Promise<void> {
    const process = this.#runningProcess();
    if (process.isJoining) {
      return;
    }

    process.isJoining = true;
    try {
      await process.replicator.membership.join(seed.replicator.membership.routingTable, {
        isMoving: this.isMoving,
      });
      this.hasClusterId ||= this.#process === process;
    } catch (error) {
      // If the process has ended while saving, the next one tries again.
      if (this.#process === process) {
        throw error;
      }
    }
  }

  /** Closes the node cleanly. `SimulatedCluster.shutDown` also withdraws it first. */
  async stop(): Promise<void> {
    const { map, replicator } = this.#runningProcess();
    await replicator.close();
    await map.close();
    this.#process = undefined;
  }

  /** Ends the process at once, like `kill -9`. */
  crash(): void {
    const { map, replicator } = this.#runningProcess();
    this.disk = this.disk.crash();
    this.#process = undefined;

    // This only stops the timers of the old process. It may fail, because the disk has crashed.
    void Promise.allSettled([replicator.close(), map.close()]);
  }

  /** Copies the store and the placement. Returns a function that restarts the node on the copy. */
  backUp(): (options?: { keepsPlacement: boolean }) => Promise<void> {
    const { savedPlacement } = this;
    const disk = this.disk.copy();
    const lastInMajorityAt = this.#lastInMajorityAt;

    return ({ keepsPlacement } = { keepsPlacement: true }) => {
      if (this.isUp) {
        this.crash();
      }
      this.disk = disk.copy();
      this.savedPlacement = keepsPlacement ? savedPlacement : undefined;
      this.#lastInMajorityAt = lastInMajorityAt;
      return this.start();
    };
  }

  /** Scans the index and the clients' values, which has the store repair the corrupted rows. */
  async findCorruption(): Promise<void> {
    const { map } = this;
    const headers = map.reader.scanHeaderPages(0, PARTITION_COUNT * BUCKETS_PER_PARTITION);
    for (const scan of [headers, map.entries()]) {
      while ((await scan.next()).done !== true) {
        // Reading a row is enough.
      }
    }
  }

  /** If this node has heard of its own removal, it gives up its partitions and then rejoins. */
  rejoinIfRemoved(): void {
    const process = this.#runningProcess();
    if (process.isRejoining || !this.members.isRemoved(this.id)) {
      return;
    }

    process.isRejoining = true;
    process.replicator.membership.rejoin().then(
      () => {
        process.isRejoining = false;
        this.members.rejoin(this.id);
      },
      (error: unknown) => {
        assertNoProgrammingError(error);
        // No peer has confirmed the time yet, or the node has crashed. A later tick tries again.
        process.isRejoining = false;
      },
    );
  }

  /** Records whether this node is part of a live majority, as the server does in node.json. */
  recordPresence(): void {
    const { quarantine } = this.replicator;
    quarantine.observePeers(this.peers);
    this.#lastInMajorityAt = quarantine.lastInMajorityAt;
  }

  #onRemoval(id: string): void {
    if (id === this.id) {
      return;
    }

    this.peers = this.peers.filter((peer) => peer.id !== id);
    this.#process?.replicator.membership.membersChanged();
    // If the node crashes while saving, it will get the change from a peer's routing table.
    this.#process?.replicator.membership.memberRemoved(id).catch(assertNoProgrammingError);
  }

  #runningProcess(): Process {
    if (this.#process === undefined) {
      throw new InjectedFault(`${this.id} is down`);
    }
    return this.#process;
  }
}
