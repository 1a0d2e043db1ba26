import { decode, encode } from "@dnd/protocol";
import { createClock } from "@sinonjs/fake-timers";
import type { OutgoingPacket } from "../swim/environment.ts";
import { Random } from "../swim/random.ts";
import { seededRandom } from "./seeded_random.ts";
import { SimulatedNode, type SimulatedNodeOptions } from "./simulated_node.ts";

/** Options of {@linkcode createSimulation}. */
export interface SimulationOptions {
  /** The random seed. The same seed reproduces the same run. Default: 1. */
  readonly seed?: number;

  /** The fraction of packets that are lost, from 0 to 1. Default: 0. */
  readonly lossRate?: number;

  /** The maximum one-way latency of a packet, rounded up to whole milliseconds. Default: 1.5. */
  readonly maxDelayMs?: number;
}

const MIN_DELAY_MS = 0.5;

/** The virtual time between two evaluations of the condition in `runUntil`. */
const POLL_INTERVAL_MS = 10;

/** A network of simulated nodes. Time passes only within `run` and `runUntil`. */
export class Simulation {
  /** All nodes, in the order in which they were added. */
  readonly nodes: SimulatedNode[] = [];

  /** The fraction of packets that are lost. It may be changed at any time. */
  lossRate: number;

  /** The number of packets sent so far, including lost ones. */
  packetsSent = 0;

  /** The size of those packets, without datagram framing, encryption, or UDP and IP headers. */
  bytesSent = 0;

  readonly #clock = createClock();
  readonly #random: Random;
  readonly #maxDelayMs: number;
  readonly #nodesByAddress = new Map<string, SimulatedNode>();

  readonly #addressesByName = new Map<string, readonly string[]>();

  /** The side of each isolated node. All nodes without an entry form one more side. */
  readonly #sides = new Map<SimulatedNode, symbol>();

  constructor(options: SimulationOptions = {}) {
    this.lossRate = options.lossRate ?? 0;
    this.#random = new Random(seededRandom(options.seed ?? 1));
    this.#maxDelayMs = options.maxDelayMs ?? 1.5;
  }

  /** Virtual milliseconds since the simulation was created. */
  get nowMs(): number {
    return this.#clock.now;
  }

  /** Adds a node at a new address, and starts it unless `start` is false. */
  add(options: SimulatedNodeOptions & { start?: boolean } = {}): SimulatedNode {
    const index = this.nodes.length;
    const address = `10.0.${Math.floor(index / 256)}.${index % 256}:5000`;
    const node: SimulatedNode = new SimulatedNode(options, {
      address,
      nowMs: () => this.nowMs,
      schedule: (delayMs, callback) => this.#schedule(delayMs, callback),
      random: this.#random,
      send: (to, packet) => this.#send(packet, { sender: node, to }),
    });

    this.nodes.push(node);
    this.#nodesByAddress.set(address, node);
    if (options.start !== false) {
      node.start();
    }
    return node;
  }

  /** Moves a node to another address, which it advertises after its next restart. */
  move(node: SimulatedNode, address: string): void {
    if (this.#nodesByAddress.get(node.address) === node) {
      this.#nodesByAddress.delete(node.address);
    }

    node.address = address;
    this.#nodesByAddress.set(address, node);
  }

  /** Makes a `host:port` resolve to one of these nodes, chosen at random for each packet. */
  setName(name: string, nodes: readonly SimulatedNode[]): void {
    this.#addressesByName.set(
      name,
      nodes.map(({ address }) => address),
    );
  }

  /** Creates a network partition: these nodes can reach each other, but no other node. */
  isolate(nodes: readonly SimulatedNode[]): void {
    const side = Symbol("side");
    for (const node of nodes) {
      this.#sides.set(node, side);
    }
  }

  /** Ends all network partitions. */
  heal(): void {
    this.#sides.clear();
  }

  /** Advances virtual time. */
  run(durationMs: number): void {
    this.#clock.tick(durationMs);
  }

  /**
   * Advances virtual time until the condition is true.
   *
   * @returns the virtual milliseconds that have passed
   * @throws {Error} if the condition is still false after `timeoutMs`
   */
  runUntil(condition: () => boolean, timeoutMs: number): number {
    const startMs = this.nowMs;

    while (!condition()) {
      if (this.nowMs - startMs >= timeoutMs) {
        throw new Error(`Timed out after ${timeoutMs} ms waiting for ${condition.toString()}`);
      }
      this.run(POLL_INTERVAL_MS);
    }

    return this.nowMs - startMs;
  }

  /** The clock counts whole milliseconds, and would otherwise run a timer before it is due. */
  #schedule(delayMs: number, callback: () => void): void {
    this.#clock.setTimeout(callback, Math.max(Math.ceil(delayMs), 0));
  }

  #send(packet: OutgoingPacket, { sender, to }: { sender: SimulatedNode; to: string }): void {
    const bytes = encode("Packet", packet);
    this.packetsSent++;
    this.bytesSent += bytes.length;
    if (this.#random.chance(this.lossRate)) {
      return;
    }

    const from = sender.address;
    const [address = to] = this.#random.sample(this.#addressesByName.get(to) ?? [], 1);
    const delayMs = MIN_DELAY_MS + this.#random.below(this.#maxDelayMs - MIN_DELAY_MS);
    this.#schedule(delayMs, () => {
      const receiver = this.#nodesByAddress.get(address);
      if (receiver !== undefined && this.#sides.get(sender) === this.#sides.get(receiver)) {
        receiver.receive(decode("Packet", bytes), from);
      }
    });
  }
}

/** Creates a simulation without any nodes. The module documentation has an example. */
export function createSimulation(options: SimulationOptions = {}): Simulation {
  return new Simulation(options);
}
