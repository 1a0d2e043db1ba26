// A network that can be partitioned: one Linux network namespace per host, joined by a bridge.
//
// The bridge lives in a private namespace together with the calling program, so the machine's own
// network is never modified and clients can reach both sides of a network partition. No namespace
// has a name, so the kernel removes each one when its last process exits.
//
// A link is cut by a static ARP entry for a MAC address that no host has. Packets then vanish
// silently, as with a failed switch. A blackhole route would give the sender an immediate error.
import { type ChildProcess, execFile, spawn, spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { once } from "node:events";
import process from "node:process";
import { promisify } from "node:util";

const ISOLATED_VARIABLE = "HARNESS_ISOLATED";
const SUBNETS = {
  IPv4: { prefix: "10.0.0.", length: 24, flags: "" },
  // Duplicate address detection would delay the use of a new address.
  IPv6: { prefix: "fd00::", length: 64, flags: "nodad" },
};
const UNUSED_MAC_ADDRESS = "02:00:00:00:00:01";
const STANDARD_MTU = 1500;
const JUMBO_MTU = 9000;
/** The interface group of the bridge's ports, by which one command configures them all. */
const PORT_GROUP = 1;
const SETUP_TIMEOUT_MS = 30_000;

export type IpFamily = keyof typeof SUBNETS;

/** Where a node runs. */
export interface Host {
  address: string;
  /** Wraps a command so that it runs on this host, with the same process id. */
  command(program: string, args: string[]): [program: string, args: string[]];
}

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

/** A host in the calling process's own network namespace. */
export function localHost(address: string): Host {
  return { address, command: (program, args) => [program, args] };
}

/** With an address of its own, a node that is down cannot lose its ports to another socket. */
export function randomLoopbackAddress(): string {
  // Other systems have only one loopback address.
  if (process.platform !== "linux") {
    return "127.0.0.1";
  }

  return `127.${randomInt(1, 255)}.${randomInt(1, 255)}.${randomInt(1, 255)}`;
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

/** Runs this program again in an empty network namespace, and resolves to its exit code. */
export async function rerunIsolated(): Promise<number> {
  const env = { ...process.env, [ISOLATED_VARIABLE]: "1" };
  const child = spawn("unshare", ["--net", ...process.argv], { env, stdio: "inherit" });
  process.once("exit", () => child.kill());

  await once(child, "exit");
  return child.exitCode ?? 1;
}

/** Hosts whose links can be cut. The calling process can always reach all of them. */
export class NamespaceNetwork {
  readonly #family: IpFamily;
  readonly #bridge: Host;
  readonly #namespaceOwners: ChildProcess[] = [];
  readonly #hosts: Host[] = [];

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
    const { prefix, length, flags } = SUBNETS[family];
    await ip(network.#bridge, [
      "link add name bridge0 address 02:00:00:00:00:fe type bridge",
      `address add ${network.address}/${length} dev bridge0 noprefixroute ${flags}`,
      "link set dev bridge0 up",
      "link set dev lo up",
      // Clients never use jumbo frames.
      `route replace ${prefix}0/${length} dev bridge0 mtu ${STANDARD_MTU}`,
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
      `link set dev veth${number} master bridge0 group ${PORT_GROUP} mtu ${JUMBO_MTU} up`,
    ]);
    await ip(host, [
      `address add ${host.address}/${length} dev eth0 ${flags}`,
      // Segmentation offload would let oversized packets bypass the MTU of the bridge.
      `link set dev eth0 mtu ${JUMBO_MTU} gso_max_segs 1 up`,
      "link set dev lo up",
      ...(this.#family === "IPv6" ? ["address delete 127.0.0.1/8 dev lo"] : []),
    ]);

    this.#hosts.push(host);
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

    await Promise.all(this.#hosts.map(cutFrom));
  }

  async heal(): Promise<void> {
    const commands = ["neighbour flush dev eth0 nud permanent"];
    await Promise.all(this.#hosts.map((host) => ip(host, commands)));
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

  /** While jumbo frames are disabled, packets between hosts vanish if they exceed 1,500 bytes. */
  async setJumboFrames(enabled: boolean): Promise<void> {
    const mtu = enabled ? JUMBO_MTU : STANDARD_MTU;
    await ip(this.#bridge, [`link set group ${PORT_GROUP} mtu ${mtu}`]);
  }

  async close(): Promise<void> {
    for (const owner of this.#namespaceOwners) {
      owner.kill();
    }

    await ip(this.#bridge, ["link delete dev bridge0"]);
  }
}

async function nft(host: Host, commands: readonly string[]): Promise<void> {
  await promisify(execFile)(...host.command("nft", [commands.join("; ")]));
}

async function ip(host: Host, commands: readonly string[]): Promise<void> {
  if (commands.length === 0) {
    return;
  }

  const running = promisify(execFile)(...host.command("ip", ["-batch", "-"]));
  running.child.stdin?.end(`${commands.join("\n")}\n`);
  await running;
}
