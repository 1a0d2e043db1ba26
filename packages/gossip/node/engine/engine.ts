import { monotonicMs, nextIteration, setTimeout, sleep } from "@dnd/async";
import {
  DatagramError,
  type DatagramErrorCode,
  decodeDatagram,
  encodeDatagram,
  type Packet,
  PacketCipher,
} from "@dnd/protocol";
import { advertisedAddress } from "../../net/advertised_address.ts";
import type { DnsResolver, Lookup } from "../../net/dns_resolver.ts";
import { parseHostPort } from "../../net/host_port.ts";
import { UdpSocket } from "../../net/udp_socket.ts";
import type { Environment, SwimEvent } from "../../swim/environment.ts";
import type { ShutdownState } from "../../swim/membership/graceful_leave.ts";
import { Random } from "../../swim/random.ts";
import { Swim } from "../../swim/swim.ts";
import type { GossipLogger } from "../logger.ts";
import type { Seed } from "../member.ts";
import type { GossipSettings } from "../options.ts";
import { FloodGuard } from "./flood_guard.ts";
import { watchHeartbeat } from "./stall_detector.ts";

export interface EngineSettings extends GossipSettings {
  readonly id: string;

  /** The value of {@linkcode monotonicMs} that corresponds to an uptime of zero. */
  readonly uptimeOriginMs: number;

  /** The main thread's heartbeat; see stall_detector.ts. */
  readonly heartbeat: BigInt64Array;
}

/** An event that the engine sends to the main thread. */
export type EngineEvent =
  | Exclude<SwimEvent, { type: "seed-status" | "packet-misdirected" | "shutdown-complete" }>
  | { readonly type: "seed"; readonly seed: Seed }
  | {
      readonly type: "log";
      readonly level: keyof GossipLogger;
      readonly fields: object;
      readonly message: string;
    };

/** The methods that the main thread calls: the engine's own, and some of the protocol's. */
export type EngineCalls = Omit<Engine, "swim"> &
  Pick<
    Swim,
    "announce" | "clearSuspicion" | "forget" | "markEstablished" | "rejoin" | "setClusterId"
  >;

type WarningCode = DatagramErrorCode | "wrong-cluster" | "misdirected" | "flood" | "internal";

/** Any host can trigger a warning by sending a packet, so each code is logged once per interval. */
const WARNING_INTERVAL_MS = 60_000;

/** How long `join` waits. A seed that refuses at first accepts once this node has its id. */
const JOIN_TIMEOUT_MS = 3_000;
const JOIN_POLL_INTERVAL_MS = 10;

/**
 * Connects {@linkcode Swim} to a real UDP socket, clock and timers. It runs on a worker thread, and
 * the main thread calls its public methods through `EngineThread`.
 */
export class Engine {
  /** Undefined until the socket is bound. */
  swim: Swim | undefined;
  readonly #settings: EngineSettings;
  readonly #emit: (event: EngineEvent) => void;
  readonly #lookup: Lookup;
  readonly #lastWarningAtMs = new Map<WarningCode, number>();
  readonly #floodGuard = new FloodGuard();

  /** The seeds that were passed to `join`, until they have accepted this node or timed out. */
  readonly #pendingSeeds = new Set<string>();
  #cipher: PacketCipher | undefined;
  #socket: UdpSocket | undefined;
  #onShutdownComplete: (() => void) | undefined;

  constructor(settings: EngineSettings, emit: (event: EngineEvent) => void, lookup: Lookup) {
    this.#settings = settings;
    this.#emit = emit;
    this.#lookup = lookup;
    this.setKeys(settings.keys);
  }

  /** Binds the socket, starts the protocol, and returns the advertised address. */
  async start(): Promise<string> {
    const settings = this.#settings;
    const bindAddress = { host: settings.address, port: settings.port };
    const onDatagram = (bytes: Buffer, from: string) => {
      this.#logErrors(() => this.#receive(bytes, from));
    };
    const socket = await UdpSocket.bind(bindAddress, onDatagram, this.#lookup);
    this.#socket = socket;

    const address = advertisedAddress(socket.boundAddress, settings.advertise);
    const name = settings.name || address;
    const swim = new Swim({ ...settings, address, name }, this.#createEnvironment(socket));
    this.swim = swim;

    if (settings.established) {
      swim.markEstablished(Infinity);
    }
    swim.start(settings.seeds);
    watchHeartbeat(settings.heartbeat, {
      profile: settings.profile,
      onChange: (stalled) => swim.announce({ stalled }),
    });

    return address;
  }

  /** Adds and contacts the seeds. Those in another cluster are removed again, and returned. */
  async join(seeds: readonly string[]): Promise<string[]> {
    for (const address of seeds) {
      this.#pendingSeeds.add(address);
    }
    this.swim?.join(seeds);

    const deadlineMs = monotonicMs() + JOIN_TIMEOUT_MS;
    while (seeds.some((address) => this.#pendingSeeds.has(address)) && monotonicMs() < deadlineMs) {
      await sleep(JOIN_POLL_INTERVAL_MS);
    }

    for (const address of seeds) {
      this.#pendingSeeds.delete(address);
    }
    return this.swim?.removeForeignSeeds(seeds) ?? [];
  }

  setKeys(keys: readonly Uint8Array[]): void {
    this.#cipher = keys.length === 0 ? undefined : new PacketCipher(keys);
  }

  /** Announces the shutdown, waits for the acks or their timeout, and closes the socket. */
  async shutDown(state: ShutdownState): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onShutdownComplete = resolve;
      this.swim?.shutDown(state);
    });

    // Packets are handed to the operating system asynchronously, so let the last ones go out.
    await nextIteration();
    await this.#socket?.close();
  }

  #createEnvironment(socket: UdpSocket): Environment {
    return {
      uptimeMs: () => monotonicMs() - this.#settings.uptimeOriginMs,
      wallClockMs: Date.now,
      random: new Random(Math.random),
      send: (address, packet) => {
        const datagram = encodeDatagram(packet, { cipher: this.#cipher, unchecked: true });
        void socket.send(address, datagram);
      },
      schedule: (delayMs, timer) => {
        setTimeout(() => this.#logErrors(() => this.swim?.handleTimer(timer)), delayMs);
      },
      notify: (event) => this.#handleEvent(event, socket.resolver),
    };
  }

  #receive(bytes: Buffer, from: string): void {
    let packet: Packet;
    try {
      packet = decodeDatagram(bytes, { cipher: this.#cipher });
    } catch (error) {
      if (!(error instanceof DatagramError)) {
        throw error;
      }
      this.#warn(`dropped a gossip packet. ${error.message}`, { code: error.code, from });
      return;
    }

    if (packet.cluster !== this.#settings.cluster) {
      this.#warn("dropped a gossip packet from another cluster", { code: "wrong-cluster", from });
      return;
    }

    const admitted = this.#floodGuard.admit(packet, monotonicMs());
    if (admitted !== packet) {
      this.#warn("ignored part of a gossip packet: too many are arriving", { code: "flood", from });
    }
    this.swim?.handlePacket(admitted, from);
  }

  #handleEvent(event: SwimEvent, resolver: DnsResolver): void {
    switch (event.type) {
      case "shutdown-complete":
        this.#onShutdownComplete?.();
        return;
      case "packet-misdirected":
        this.#warn("ignored a packet meant for a node that previously had this address", {
          code: "misdirected",
          from: event.from,
        });
        return;
      case "seed-status":
        if (event.state !== "foreign") {
          this.#pendingSeeds.delete(event.address);
        }
        this.#reportSeed({ address: event.address, state: event.state }, resolver);
        return;
      default:
        this.#emit(event);
    }
  }

  /** Reports the outcome of contacting a seed, refined by what DNS says about its name. */
  #reportSeed(seed: Seed, resolver: DnsResolver): void {
    const { host } = parseHostPort(seed.address);

    // One DNS name may cover every node of a cluster, and then it sometimes resolves to this node.
    // Reporting "self" would hide that the other hosts are silent, for example for a wrong key.
    if (seed.state === "self" && resolver.hasSeveralHosts(host)) {
      return;
    }

    const reason = resolver.lastError(host);
    if (seed.state === "silent" && reason !== undefined) {
      this.#emit({ type: "seed", seed: { ...seed, state: "unresolved", reason } });
    } else {
      this.#emit({ type: "seed", seed });
    }
  }

  /** Runs a packet or timer handler, and logs any exception, which would end the gossip thread. */
  #logErrors(handler: () => void): void {
    try {
      handler();
    } catch (error) {
      const details = error instanceof Error ? error.stack : error;
      this.#warn("internal error in gossip", { code: "internal", error: details });
    }
  }

  /** Logs a warning, unless one with the same code was logged recently. */
  #warn(message: string, fields: { code: WarningCode; from?: string; error?: unknown }): void {
    const nowMs = monotonicMs();
    const lastAtMs = this.#lastWarningAtMs.get(fields.code);
    if (lastAtMs !== undefined && nowMs - lastAtMs < WARNING_INTERVAL_MS) {
      return;
    }

    this.#lastWarningAtMs.set(fields.code, nowMs);
    this.#emit({ type: "log", level: "warn", fields, message });
  }
}
