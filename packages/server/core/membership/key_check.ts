// Detects peers that run with another cluster key, encryption setting or revision of the protocol.
// To gossip, such a peer looks the same as one that is down.
//
// Counting the packets that fail to decrypt would be simpler, but anybody can send those. So the
// only evidence is the outcome of connections that this node opens to its own members and seeds.
//
// A mismatch looks the same from both sides, yet only the misconfigured side should become unready.
// This node considers itself misconfigured in two cases.
//
// First, its side is no larger than the other. Its side is the node itself and the members that
// have accepted its keys since it loaded them. A node that restarts with a wrong key has no such
// members, whereas its peers have all accepted each other's keys.
//
// Second, more than half of the members differ from it. The rest of the cluster has then moved to a
// new key, and this node has missed the rotation.
import { EventEmitter } from "node:events";
import { hasCode, type Issue } from "@dnd/api";
import { lookUpHost, Semaphore, sleep, withTimeout } from "@dnd/async";
import { formatHostPort, type GossipMember, type GossipNode, parseHostPort } from "@dnd/gossip";
import { decode, type Keyring } from "@dnd/protocol";
import type { RpcClient, Replicator } from "@dnd/replication";
import type { Logger } from "../../options.ts";
import { type KeyMismatch, probePeerPort } from "./probe_peer_port.ts";

const CHECK_INTERVAL_MS = 1_000;
const PROBE_TIMEOUT_MS = 2_000;

/**
 * On an overloaded node, no member responds in time. Each check then takes a new connection, so
 * checking them all at once would keep a large cluster overloaded.
 */
const MAX_CONCURRENT_CHECKS = 4;

const DESCRIPTIONS: Record<KeyMismatch | "other-revision", string> = {
  "other-revision":
    "runs a build with another revision of the protocol, which cannot share a cluster with this " +
    "one. Stop all nodes, and start them with the same release of dnd",
  "other-key": "has a key mismatch: it is running with another cluster key than this node",
  unencrypted:
    "has a key mismatch: it is running without encryption, while this node has a cluster key",
  encrypted:
    "has a key mismatch: it is running with encryption, while this node has no cluster key",
};

interface KeyCheckOptions {
  cluster: string;
  keyring: Keyring | undefined;
  /** Whether that is the key of a node without a key file (access/local_key.ts). */
  isLocalKey?: boolean;
  rpcClient: RpcClient;
  logger: Logger;
}

type Verdict = KeyMismatch | "other-revision" | "match" | "unknown";

/** A member, or else a seed, and how its keys compare with this node's. */
interface Finding {
  address: string;
  member?: GossipMember;
  verdict: Verdict;
}

/**
 * Compares this node's keys with those of its members and seeds, in the background. Emits `silent`
 * when a member that differed has stopped responding altogether.
 */
export class KeyCheck extends EventEmitter<{ silent: [memberId: string] }> {
  readonly #options: KeyCheckOptions;
  readonly #shutdown = new AbortController();
  readonly #slots = new Semaphore(MAX_CONCURRENT_CHECKS);
  #keyring: Keyring | undefined;
  /** The members that have matched since the keys last changed. */
  readonly #confirmedIds = new Set<string>();
  #issues: Issue[] = [];

  constructor(options: KeyCheckOptions) {
    super();
    this.#options = options;
    this.#keyring = options.keyring;
  }

  /**
   * `peer-key-mismatch` or `incompatible-build` for each node that differs, and `key-mismatch` if
   * the fault is here.
   */
  get issues(): readonly Issue[] {
    return this.#issues;
  }

  /** Whether a member is running with another key or encryption setting. */
  differs(memberId: string): boolean {
    return this.#issues.some(
      ({ code, member }) => code === "peer-key-mismatch" && member === memberId,
    );
  }

  start(gossip: GossipNode, replicator: Replicator): void {
    // Check a new member at once. If it restarted with a wrong key before the next check, this node
    // might never have seen its own keys accepted, and would blame itself for the mismatch.
    gossip.on("change", (member) => {
      const isNew = !this.#confirmedIds.has(member.id) && !member.self && member.state === "alive";
      if (isNew && this.#slots.hasRoom) {
        void this.#slots.run(() => this.#checkMember(member));
      }
    });
    void this.#run(gossip, replicator);
  }

  /** Call this when the peer client has switched to reloaded keys. */
  setKeys(keyring: Keyring): void {
    if (keyring.fingerprints.join() !== this.#keyring?.fingerprints.join()) {
      this.#keyring = keyring;
      this.#confirmedIds.clear();
    }
  }

  close(): void {
    this.#shutdown.abort();
  }

  async #run(gossip: GossipNode, replicator: Replicator): Promise<void> {
    const { signal } = this.#shutdown;
    while (!signal.aborted) {
      try {
        await this.#checkAll(gossip, replicator);
      } catch (error) {
        this.#options.logger.debug({ err: error }, "cannot compare keys with the peers");
      }
      await sleep(CHECK_INTERVAL_MS, signal);
    }
  }

  async #checkAll(gossip: GossipNode, replicator: Replicator): Promise<void> {
    const issues = await replicator.status.issues();
    const keyring = this.#keyring;
    const members = gossip.members();
    const peers = members.filter(({ self }) => !self);

    // Forget the confirmations of former members, but always keep one. It shows that this node's
    // keys have worked, so that a seed with another key cannot make the node blame itself.
    for (const id of this.#confirmedIds) {
      if (this.#confirmedIds.size > 1 && !peers.some((peer) => peer.id === id)) {
        this.#confirmedIds.delete(id);
      }
    }

    const needsCheck = ({ id, state }: GossipMember) =>
      !this.#confirmedIds.has(id) ||
      // Mismatches can be one-sided during a key rotation: the peer accepts this node's key, but
      // uses one that this node lacks. The peer's RPCs and gossip to this node then fail.
      replicator.status.isUnreachableFrom(id) ||
      state !== "alive" ||
      issues.some(({ code, member }) => member === id && code !== "peer-slow");

    const [memberFindings, seedFindings] = await Promise.all([
      Promise.all(
        peers.filter(needsCheck).map((member) => this.#slots.run(() => this.#checkMember(member))),
      ),
      this.#checkSeeds(gossip),
    ]);
    if (keyring === this.#keyring && !this.#shutdown.signal.aborted) {
      this.#conclude([...memberFindings, ...seedFindings], members.length);
    }
  }

  async #checkMember(member: GossipMember): Promise<Finding> {
    const { id, address } = member;
    const keyring = this.#keyring;
    try {
      const body = await this.#withTimeout((signal) =>
        this.#options.rpcClient.send(
          { id, address, isAlive: true },
          { name: "GetStatus", body: new Uint8Array(), signal },
        ),
      );
      const [primary] = decode("GetStatusResponse", body).credentials?.keyFingerprints ?? [];
      const canDecrypt = primary === undefined || keyring?.fingerprints.includes(primary) === true;
      if (canDecrypt && keyring === this.#keyring) {
        this.#confirmedIds.add(id);
      }
      return { address, member, verdict: canDecrypt ? "match" : "other-key" };
    } catch (error) {
      // A node with another key refuses the connection at once, so a timeout is no sign of a
      // mismatch. After any other error, a probe finds out whether the key was the reason.
      const verdict = hasCode(error, "timeout") ? "unknown" : await this.#probe(address, id);
      return { address, member, verdict };
    }
  }

  /** Checks every address of the silent seeds, except those of members, including this node. */
  async #checkSeeds(gossip: GossipNode): Promise<Finding[]> {
    const silentSeeds = gossip.seeds().filter(({ state }) => state === "silent");
    if (silentSeeds.length === 0) {
      return [];
    }

    const resolved = await Promise.all(silentSeeds.map(({ address }) => this.#resolve(address)));
    const addresses = new Set(resolved.flat());
    for (const { address } of gossip.members()) {
      addresses.delete(address);
    }

    return Promise.all(
      [...addresses].map(async (address) => ({ address, verdict: await this.#probe(address) })),
    );
  }

  async #resolve(seed: string): Promise<string[]> {
    const { host, port } = parseHostPort(seed);
    // Gossip reports a name that does not resolve.
    const hosts = await this.#withTimeout(() => lookUpHost(host)).catch(() => []);
    return hosts.map(({ address }) => formatHostPort(address, port));
  }

  async #probe(address: string, memberId?: string): Promise<Verdict> {
    const options = { cluster: this.#options.cluster, keyring: this.#keyring };
    // A node that does not respond in time counts as down.
    const result = await this.#withTimeout((signal) =>
      probePeerPort(address, { ...options, signal }),
    ).catch(() => undefined);
    if (result?.type === "rejection" && result.error.code === "unsupported-version") {
      return "other-revision";
    }
    if (result?.type !== "mismatch") {
      return "unknown";
    }

    const { mismatch, nodeId = memberId } = result;
    const isAddressReused = memberId !== undefined && nodeId !== memberId;
    return isAddressReused ? "unknown" : mismatch;
  }

  #withTimeout<T>(task: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return withTimeout(task, { timeoutMs: PROBE_TIMEOUT_MS, signal: this.#shutdown.signal });
  }

  #conclude(findings: readonly Finding[], clusterSize: number): void {
    const issues = findings.flatMap((finding) => peerIssue(finding) ?? []);
    const mismatches = issues.filter(({ code }) => code === "peer-key-mismatch");
    const differingMembers = mismatches.filter(({ member }) => member !== undefined).length;
    const confirmedPeers = this.#confirmedIds.size;
    // This node's side is its confirmed peers plus itself. Seeds are not counted on the other side,
    // so a seed that differs puts this node at fault only if no member has accepted its keys.
    const isOnSmallerSide = confirmedPeers === 0 || confirmedPeers + 1 <= differingMembers;
    if (mismatches.length > 0 && (isOnSmallerSide || differingMembers > clusterSize / 2)) {
      const message = describeOwnKey(this.#keyring, this.#options.isLocalKey === true);
      issues.unshift({ code: "key-mismatch", message });
    }

    for (const { code, message, member } of issues) {
      if (!this.#issues.some((known) => known.message === message)) {
        this.#options.logger.warn({ code, member }, message);
      }
    }

    const silentIds = findings.flatMap(({ member, verdict }) =>
      member !== undefined && verdict === "unknown" && this.differs(member.id) ? member.id : [],
    );
    this.#issues = issues;
    silentIds.forEach((id) => this.emit("silent", id));
  }
}

function peerIssue({ address, member, verdict }: Finding): Issue | undefined {
  if (verdict === "match" || verdict === "unknown") {
    return undefined;
  }

  const code = verdict === "other-revision" ? "incompatible-build" : "peer-key-mismatch";
  return member === undefined
    ? { code, message: `The seed ${address} ${DESCRIPTIONS[verdict]}` }
    : { code, message: `${member.name} ${DESCRIPTIONS[verdict]}`, member: member.id };
}

function describeOwnKey(keyring: Keyring | undefined, isLocalKey: boolean): string {
  if (keyring === undefined) {
    return (
      "This node has no cluster key, but its peers use encryption. Restart it with their " +
      "--key-file, which is ~/.dnd.key if they authenticate clients and have no other"
    );
  }
  if (isLocalKey) {
    return (
      "This node authenticates clients and has no key file, so it uses the key in ~/.dnd.key, " +
      "which its peers lack. Restart all nodes with the same --key-file"
    );
  }
  return (
    "This node's cluster key or encryption setting differs from its peers' (its primary key is " +
    `${keyring.fingerprints[0]}). Give it their key file and send SIGHUP or, if they have ` +
    "none, restart it without --key-file"
  );
}
