// Decides whether a connection's client certificate is valid now.
//
// `socket.authorized` is necessary, but not sufficient. It is also true for a TLS 1.3 session that
// was resumed without any certificate. It describes the moment of the handshake, since which the CA
// may have been replaced or the certificate may have expired. And in the server of a program that
// embeds the node, it refers to that server's CAs. So OpenSSL validates the handshake, and this
// file adds that the certificate's chain leads to one of the node's current CAs.
import { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { type DetailedPeerCertificate, TLSSocket } from "node:tls";

const PEM_CERTIFICATE = /-----BEGIN [A-Z\d ]*CERTIFICATE-----[^-]+-----END [A-Z\d ]+-----/g;

/** The certificate authorities that a node trusts to identify clients. */
export class ClientCa {
  readonly #certificates: X509Certificate[];
  /** Verifying signatures is too slow to repeat for every request. */
  readonly #trustedUntil = new WeakMap<Socket, number>();

  /** @throws {Error} if the text has no certificate, or a malformed one */
  constructor(pem: string) {
    this.#certificates = (pem.match(PEM_CERTIFICATE) ?? []).map((one) => new X509Certificate(one));
    if (this.#certificates.length === 0) {
      throw new SyntaxError("the CA file contains no certificate");
    }
  }

  /** Whether the client has proved that it owns an unexpired certificate from one of the CAs. */
  trusts(socket: Socket): boolean {
    if (!(socket instanceof TLSSocket) || !socket.authorized) {
      return false;
    }

    let trustedUntil = this.#trustedUntil.get(socket);
    if (trustedUntil === undefined) {
      const [leaf, ...others] = peerChain(socket);
      const issuers = [...this.#certificates, ...others.filter(({ ca }) => ca)];
      trustedUntil = leaf === undefined ? -Infinity : this.#chainExpiry(leaf, new Set(issuers));
      this.#trustedUntil.set(socket, trustedUntil);
    }
    return Date.now() <= trustedUntil;
  }

  /**
   * Returns when the chain from a certificate to a trusted root expires, or -Infinity without one.
   * Each of the `unvisited` issuers is tried once, so that a cycle cannot prolong the search.
   */
  #chainExpiry(certificate: X509Certificate, unvisited: Set<X509Certificate>): number {
    const expiresAt = Date.parse(certificate.validTo);
    const isRoot = certificate.subject === certificate.issuer;
    if (isRoot && this.#certificates.some(({ raw }) => raw.equals(certificate.raw))) {
      return expiresAt;
    }

    let issuerExpiresAt = -Infinity;
    for (const issuer of unvisited) {
      if (certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)) {
        unvisited.delete(issuer);
        issuerExpiresAt = Math.max(issuerExpiresAt, this.#chainExpiry(issuer, unvisited));
      }
    }
    return Math.min(expiresAt, issuerExpiresAt);
  }
}

/** Returns the client's certificate, if it has one, followed by its alleged issuers. */
function peerChain(socket: TLSSocket): X509Certificate[] {
  const chain = new Map<object, X509Certificate>();

  // The object is empty without a certificate, and null once the socket is closed. A root is its
  // own issuer.
  let link: Partial<DetailedPeerCertificate> | null | undefined = socket.getPeerCertificate(true);
  while (link?.raw !== undefined && !chain.has(link)) {
    chain.set(link, new X509Certificate(link.raw));
    link = link.issuerCertificate;
  }
  return [...chain.values()];
}
