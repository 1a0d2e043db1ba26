import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { isIP } from "node:net";
import { DnsResolver, type Lookup } from "./dns_resolver.ts";
import { formatHostPort, type HostPort, IPV4_MAPPED_PREFIX, parseHostPort } from "./host_port.ts";

const BIND_ERROR_REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: "the port is in use; choose another port, or 0 for any free port",
  EADDRNOTAVAIL: "the address does not belong to this machine",
  EACCES: "the port requires elevated privileges",
};

/**
 * A bound UDP socket that sends to DNS names as well as to IP addresses.
 *
 * Errors after binding are ignored. To the protocol each of them is a lost packet, which it
 * tolerates, and a lasting problem shows as a failed probe or an unresolved seed.
 */
export class UdpSocket {
  readonly boundAddress: HostPort;
  readonly resolver: DnsResolver;
  readonly #socket: Socket;
  readonly #family: 4 | 6;

  /**
   * Binds a new socket.
   *
   * @param onDatagram receives each datagram and its source as `host:port`
   * @param lookup resolves the names of destinations
   * @throws {Error} with the system's `code`, such as `EADDRINUSE`
   */
  static async bind(
    { host, port }: HostPort,
    onDatagram: (bytes: Buffer, from: string) => void,
    lookup: Lookup,
  ): Promise<UdpSocket> {
    const socket = createSocket(isIP(host) === 6 ? "udp6" : "udp4");

    try {
      // Without `exclusive`, the workers of a `node:cluster` would silently share the port.
      socket.bind({ address: host, port, exclusive: true });
      await once(socket, "listening");
    } catch (cause) {
      socket.close();
      const { code = "", message } = cause as NodeJS.ErrnoException;
      const reason = BIND_ERROR_REASONS[code] ?? message;
      const address = formatHostPort(host, port);
      throw Object.assign(new Error(`Cannot bind UDP ${address}: ${reason}`, { cause }), { code });
    }

    socket.on("message", (bytes, source) => {
      onDatagram(bytes, formatHostPort(source.address, source.port));
    });
    return new UdpSocket(socket, lookup);
  }

  /** @param socket a socket that is already bound */
  constructor(socket: Socket, lookup: Lookup) {
    const { address, port, family } = socket.address();
    this.boundAddress = { host: address, port };
    this.#family = family === "IPv6" ? 6 : 4;
    const isDualStack = address === "::" || address.startsWith(IPV4_MAPPED_PREFIX);
    this.resolver = new DnsResolver(isDualStack ? 0 : this.#family, lookup);
    this.#socket = socket;

    socket.on("error", treatAsPacketLoss);
  }

  /** Sends a datagram to `host:port`, on a best-effort basis. Never rejects. */
  async send(address: string, bytes: Uint8Array): Promise<void> {
    try {
      const { host, port } = parseHostPort(address);
      const ip = isIP(host) === 0 ? await this.resolver.resolve(host) : host;
      const needsMapping = this.#family === 6 && isIP(ip) === 4;
      const target = needsMapping ? IPV4_MAPPED_PREFIX + ip : ip;
      this.#socket.send(bytes, port, target, treatAsPacketLoss);
    } catch {
      // An invalid address, a name that does not resolve or a closed socket also loses the packet.
    }
  }

  async close(): Promise<void> {
    await new Promise<void>((resolve) => this.#socket.close(resolve));
  }
}

function treatAsPacketLoss(): void {}
