/**
 * Push-pull state sync: anti-entropy for the member list.
 *
 * Gossip retransmits an update only a few times, so a node can miss it, and a new node has missed
 * all of them. memberlist repairs this by periodically exchanging full member lists over TCP
 * (`pushPull`). dnd transfers only differences, on demand and over UDP:
 *
 * 1. Every packet pushes a digest of its sender's member list.
 * 2. A node that keeps seeing other digests than its own splits its list into groups, and sends a
 *    `SyncRequest` with one digest per group.
 * 3. The peer responds with all its members in the groups that differ.
 *
 * A request pulls in one direction only; the peer sees the same mismatch and sends its own. Lost
 * packets need no handling, because the digests then still differ and the sync is repeated.
 */
import type { MemberUpdate, SyncRequest } from "@dnd/protocol";
import type { SwimContext } from "../context.ts";
import type { MemberRecord } from "../membership/member_record.ts";
import { hasDeparted } from "../membership/member_update.ts";
import { encodedSize } from "./broadcast_queue.ts";
import { UPDATE_BUDGET_BYTES } from "./disseminator.ts";

const DIGEST_BYTES = 4;
const MEMBERS_PER_GROUP = 8;
const MAX_GROUPS = 256;
const MAX_RESPONSE_PACKETS = 16;

/**
 * The packet with `hasMore` can overtake the rest of its response, so that a useful request seems
 * to have changed nothing. A node therefore gives up only after several such requests.
 */
const MAX_REQUESTS_WITHOUT_PROGRESS = 3;

/** Detects that this node's member list differs from a peer's, and repairs the difference. */
export class PushPullSync {
  readonly #context: SwimContext;
  #mismatchSinceMs: number | undefined;
  #lastRequestAtMs = -Infinity;
  #digestAtLastRequest: number | undefined;
  #requestsWithoutProgress = 0;

  constructor(context: SwimContext) {
    this.#context = context;
  }

  /** Compares the digest in a peer's packet with this node's, and syncs if a mismatch persists. */
  observeDigest(peer: MemberRecord, digest: number, isNewPeer: boolean): void {
    const { environment, timing, table } = this.#context;

    // On the wire, zero means that the sender has not included a digest.
    if (digest === 0 || digest === table.digest) {
      this.#mismatchSinceMs = undefined;
      return;
    }

    const nowMs = environment.uptimeMs();
    this.#mismatchSinceMs ??= nowMs;

    // A mismatch usually means that an update is still spreading, so give gossip time to deliver
    // it. Sync with a new peer at once, because gossip does not repeat old updates.
    const disseminationMs = timing.gossipIntervalMs * (2 + Math.log2(table.clusterSize));
    const isDue = isNewPeer || nowMs - this.#mismatchSinceMs >= disseminationMs;
    const isRateLimited = nowMs - this.#lastRequestAtMs < timing.gossipIntervalMs;
    if (isDue && !isRateLimited) {
      this.#mismatchSinceMs = nowMs;
      this.#sendRequest(peer);
    }
  }

  /** Requests the rest of a truncated response, as long as the requests make progress. */
  requestMore(peer: MemberRecord): void {
    const hasProgressed = this.#context.table.digest !== this.#digestAtLastRequest;
    this.#requestsWithoutProgress = hasProgressed ? 0 : this.#requestsWithoutProgress + 1;
    if (this.#requestsWithoutProgress <= MAX_REQUESTS_WITHOUT_PROGRESS) {
      this.#sendRequest(peer);
    }
  }

  /** Responds with the members in every group whose digest differs from the peer's. */
  handleRequest(request: SyncRequest, peer: MemberRecord, from: string): void {
    const { disseminator } = this.#context;
    const groupCount = request.digests.length / DIGEST_BYTES;
    if (!Number.isInteger(groupCount) || groupCount < 1 || groupCount > MAX_GROUPS) {
      return;
    }

    const peerDigests = Buffer.from(request.digests);
    const ownDigests = this.#groupDigests(groupCount);
    const differing = this.#allMembers()
      .map(({ update }) => update)
      .filter((update) => {
        const offset = DIGEST_BYTES * groupOf(update, groupCount);
        return ownDigests.readUInt32LE(offset) !== peerDigests.readUInt32LE(offset);
      });

    // Current members get the first half of the response, so that tombstones do not delay a join.
    const current = this.#paginate(differing.filter((update) => !hasDeparted(update)));
    const tombstones = this.#paginate(differing.filter(hasDeparted));
    const pages = current.toSpliced(MAX_RESPONSE_PACKETS / 2, 0, ...tombstones);
    const isTruncated = pages.length > MAX_RESPONSE_PACKETS;

    for (const [index, updates] of pages.slice(0, MAX_RESPONSE_PACKETS).entries()) {
      const hasMore = isTruncated && index === MAX_RESPONSE_PACKETS - 1;
      disseminator.send(from, { updates, hasMore }, peer);
    }
  }

  /** With a random starting point, repeated truncated responses eventually cover every member. */
  #paginate(updates: readonly MemberUpdate[]): MemberUpdate[][] {
    const start = this.#context.environment.random.integerBelow(updates.length);
    return paginate([...updates.slice(start), ...updates.slice(0, start)]);
  }

  #sendRequest(peer: MemberRecord): void {
    const { environment, table, disseminator } = this.#context;
    this.#lastRequestAtMs = environment.uptimeMs();
    this.#digestAtLastRequest = table.digest;

    const wantedGroups = 1 + table.all().length / MEMBERS_PER_GROUP;
    const groupCount = Math.min(MAX_GROUPS, nextPowerOfTwo(wantedGroups));
    disseminator.sendTo(peer, { syncRequest: { digests: this.#groupDigests(groupCount) } });
  }

  /** Returns the sum of the checksums in each group, as little-endian 32-bit integers. */
  #groupDigests(groupCount: number): Buffer {
    const digests = Buffer.alloc(DIGEST_BYTES * groupCount);
    for (const { update, checksum } of this.#allMembers()) {
      const offset = DIGEST_BYTES * groupOf(update, groupCount);
      digests.writeUInt32LE((digests.readUInt32LE(offset) + checksum) >>> 0, offset);
    }

    return digests;
  }

  #allMembers(): MemberRecord[] {
    const { table } = this.#context;
    return [table.self, ...table.all()];
  }
}

function groupOf({ id }: MemberUpdate, groupCount: number): number {
  return Number.parseInt(id.slice(0, 8), 16) % groupCount;
}

function nextPowerOfTwo(value: number): number {
  return 2 ** Math.ceil(Math.log2(value));
}

/** Splits updates into pages that each fit into one packet. */
function paginate(updates: readonly MemberUpdate[]): MemberUpdate[][] {
  const pages: MemberUpdate[][] = [];
  let remainingBytes = 0;

  for (const update of updates) {
    const sizeBytes = encodedSize(update);
    if (sizeBytes > remainingBytes) {
      pages.push([]);
      remainingBytes = UPDATE_BUDGET_BYTES;
    }

    pages.at(-1)?.push(update);
    remainingBytes -= sizeBytes;
  }

  return pages;
}
