// A network with faults: one Linux network namespace per host, joined by a bridge.
//
// The bridge lives in a private namespace together with the calling program, so the machine's own
// network is never modified and clients can reach both sides of a network partition. No namespace
// has a name, so the kernel removes each one when its last process exits.
//
// A link is cut by a static ARP entry for a MAC address that no host has. Packets then vanish
// silently, as with a failed switch. A blackhole route would give the sender an immediate error.
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { BridgePort, type LinkConditions, type Traffic } from "./bridge_port.ts";
import { type Host, ip, localHost, nft, run } from "./host.ts";

const ISOLATED_VARIABLE = "HARNESS_ISOLATED";
const SUBNETS = {
  IPv4: { prefix: "10.0.0.", length: 24, flags: "" },
  // Duplicate address detection would delay the use of a new address.
  IPv6: { prefix: "fd00::", length: 64, flags: "nodad" },
};
const UNUSED_MAC_ADDRESS = "02:00:00:00:00:01";
const SETUP_TIMEOUT_MS = 30_000;

export type IpFamily = keyof typeof SUBNETS;

/** One direction of the connection between two hosts. */
export interface Link {
  from: Host;
  to: Host;
}

/** Which TCP connections between a host and the other hosts to block. */
export interface TcpBlock {
  /** The port on which the host accepts connections from the others. */
  port: number;
  /** `inbound` blocks connections to that port, and `outbound` those that the host opens. */
  direction: "inbound" | "outbound" | "both";
}

/** Whether this process can build a network. That requires root, util-linux and iproute2. */
export function canCreateNamespaces(): boolean {
  const input = "link add name bridge0 type bridge\nlink add type veth\n";
  return spawnSync("unshare", ["--net", "ip", "-batch", "-"], { input }).status === 0;
}

/** Whether {@linkcode NamespaceNetwork.blockTcp} is available. That also requires nftables. */
export function canFilterPackets(): boolean {
  return spawnSync("unshare", ["--net", "nft", "add table ip chaos"]).status === 0;
}

/** Whether this process was started by {@linkcode rerunIsolated}. */
export function isIsolated(): boolean {
  return process.env[ISOLATED_VARIABLE] === "1";
}

/** Wraps a command so that it runs in an empty network namespace, and {@linkcode isIsolated}. */
export function isolatedCommand(command: readonly string[]): [program: string, args: string[]] {
  return ["env", [`${ISOLATED_VARIABLE}=1`, "unshare", "--net", ...command]];
}

/** Runs this program again in an empty network namespace, and resolves to its exit code. */
export async function rerunIsolated(): Promise<number> {
  const child = spawn(...isolatedCommand(process.argv), { stdio: "inherit" });
  process.once("exit", () => child.kill());

  await once(child, "exit");
  return child.exitCode ?? 1;
}

/** Hosts whose links can be cut or degraded. By default, faults spare the calling process. */
export class NamespaceNetwork {
  readonly #family: IpFamily;
  readonly #bridge: Host;
  readonly #namespaceOwners: ChildProcess[] = [];
  readonly #ports = new Map<Host, BridgePort>();

  private constructor(family: IpFamily) {
    this.#family = family;
    this.#bridge = localHost(`${SUBNETS[family].prefix}254`);
  }

  /**
   * With IPv6, the hosts have no IPv4 address, not even 127.0.0.1.
   *
   * @throws {Error} unless the process {@linkcode isIsolated}
   */
  static async create(family: IpFamily = "IPv4"): Promise<NamespaceNetwork> {
    if (!isIsolated()) {
      throw new Error("Cannot create a bridge in the machine's network: use rerunIsolated() first");
    }

    const network = new NamespaceNetwork(family);
    const { length, flags } = SUBNETS[family];
    await ip(network.#bridge, [
      "link add name bridge0 address 02:00:00:00:00:fe type bridge",
      `address add ${network.address}/${length} dev bridge0 ${flags}`,
      "link set dev bridge0 gso_max_segs 1 up",
      "link set dev lo up",
    ]);

    return network;
  }

  /** The address of the calling process. */
  get address(): string {
    return this.#bridge.address;
  }

  async addHost(): Promise<Host> {
    const { prefix, length, flags } = SUBNETS[this.#family];
    // This process keeps the namespace alive while its node is down, and exits with its input.
    const owner = spawn("unshare", ["--net", "sh", "-c", "echo created; exec cat"]);
    const number = this.#namespaceOwners.push(owner);
    await once(owner.stdout, "data", { signal: AbortSignal.timeout(SETUP_TIMEOUT_MS) });

    const host: Host = {
      address: `${prefix}${number}`,
      command: (program, args) => ["nsenter", [`--target=${owner.pid}`, "--net", program, ...args]],
    };
    await ip(this.#bridge, [
      `link add name veth${number} type veth peer name eth0 netns ${owner.pid}`,
      `link set dev veth${number} master bridge0 up`,
    ]);
    await ip(host, [
      `address add ${host.address}/${length} dev eth0 ${flags}`,
      // Segmentation offload would make the bridge treat many packets as a single large one.
      `link set dev eth0 gso_max_segs 1 up`,
      "link set dev lo up",
      ...(this.#family === "IPv6" ? ["address delete 127.0.0.1/8 dev lo"] : []),
    ]);

    this.#ports.set(host, new BridgePort(`veth${number}`, { host, bridge: this.#bridge }));
    return host;
  }

  /** Drops every packet on these links until {@linkcode heal} is called. */
  async cut(links: readonly Link[]): Promise<void> {
    const cutFrom = (host: Host) => {
      const commands = links
        .filter(({ from }) => from === host)
        .map(({ to }) => `neighbour replace ${to.address} lladdr ${UNUSED_MAC_ADDRESS} dev eth0`);
      return ip(host, commands);
    };

    await Promise.all([...this.#ports.keys()].map(cutFrom));
  }

  /** Cuts both directions of every link between a host and the others. Clients still reach it. */
  async cutOff(host: Host): Promise<void> {
    const others = [...this.#ports.keys()].filter((other) => other !== host);
    await this.cut(
      others.flatMap((other) => [
        { from: host, to: other },
        { from: other, to: host },
      ]),
    );
  }

  async heal(): Promise<void> {
    const commands = ["neighbour flush dev eth0 nud permanent"];
    await Promise.all([...this.#ports.keys()].map((host) => ip(host, commands)));
  }

  /** Silently drops a host's TCP packets (IPv4 only), until {@linkcode unblockTcp} is called. */
  async blockTcp(host: Host, { port, direction }: TcpBlock): Promise<void> {
    const client = this.#bridge.address;
    const commands = [
      "add table ip chaos",
      "add chain ip chaos input { type filter hook input priority 0; }",
      "add chain ip chaos output { type filter hook output priority 0; }",
    ];
    if (direction !== "outbound") {
      commands.push(`add rule ip chaos input ip saddr != ${client} tcp dport ${port} drop`);
    }
    if (direction !== "inbound") {
      commands.push(`add rule ip chaos output ip daddr != ${client} tcp sport != ${port} drop`);
    }
    await nft(host, commands);
  }

  async unblockTcp(host: Host): Promise<void> {
    await nft(host, ["delete table ip chaos"]);
  }

  /** Replaces the conditions of a host's link (IPv4 only), until {@linkcode restore} is called. */
  async degrade(host: Host, conditions: LinkConditions): Promise<void> {
    await this.#portOf(host).degrade(conditions);
  }

  /** Undoes {@linkcode degrade}. The packets that are queued or delayed on the link are lost. */
  async restore(host: Host): Promise<void> {
    await this.#portOf(host).restore();
  }

  /**
   * Silently drops all further packets of a host's established TCP connections (IPv4 only), as a
   * restarted firewall does. New connections work.
   */
  async dropConnections(host: Host, traffic: Traffic = "peers"): Promise<void> {
    await this.#portOf(host).dropConnections(traffic);
  }

  /** The bytes that a host has received and sent so far, with packet headers and client traffic. */
  async byteCounts(host: Host): Promise<{ received: number; sent: number }> {
    const json = await run(host, ["ip", "-json", "-statistics", "link", "show", "dev", "eth0"]);
    const [{ stats64 }] = JSON.parse(json) as [{ stats64: Record<"rx" | "tx", { bytes: number }> }];
    return { received: stats64.rx.bytes, sent: stats64.tx.bytes };
  }

  async close(): Promise<void> {
    for (const port of this.#ports.values()) {
      await port.close();
    }
    for (const owner of this.#namespaceOwners) {
      owner.kill();
    }

    await ip(this.#bridge, ["link delete dev bridge0"]);
  }

  #portOf(host: Host): BridgePort {
    const port = this.#ports.get(host);
    if (port === undefined) {
      throw new RangeError(`Host ${host.address} is not in this network: create it with addHost()`);
    }
    return port;
  }
}
