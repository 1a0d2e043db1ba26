// One memory budget for everything that a node buffers on behalf of its HTTP clients: request
// bodies as they arrive, the values that a request reads, and responses until they are flushed.
//
// A shared budget is easy to monopolize, so two rules protect well-behaved clients:
//
//   - The last part of the budget is headroom, which only small requests may use.
//   - Bytes that wait for a slow client can be reclaimed, by rejecting its request or, if the
//     response has begun, by closing its connection.

const MIB = 1024 * 1024;

/** The sizes in bytes and the delay in milliseconds that a {@linkcode ByteBudget} enforces. */
export interface BudgetLimits {
  totalBytes: number;
  /** A lease up to this size may use the whole budget. */
  smallLeaseBytes: number;
  /** A larger lease must leave this much free for the small ones. */
  headroomBytes: number;
  /** When the budget runs out, slow clients may keep this much in total. */
  slowClientBytes: number;
  /** A client is slow once the node has waited this long for it to send or to read. */
  slowClientMs: number;
}

export const BUDGET_LIMITS: BudgetLimits = {
  totalBytes: 128 * MIB,
  smallLeaseBytes: 64 * 1024,
  headroomBytes: 32 * MIB,
  slowClientBytes: 32 * MIB,
  slowClientMs: 1_000,
};

/** The part of the budget that one request holds. */
export interface Lease {
  readonly bytes: number;
  /** Whether the request can make progress only if the client sends or reads something. */
  readonly isWaitingForClient: boolean;
  /** Changes the size of the lease if the budget allows it. Shrinking always succeeds. */
  tryResize(bytes: number): boolean;
  /** Changes the size of the lease even beyond the budget, for work that cannot be refused. */
  forceResize(bytes: number): void;
  /** Marks the start of a wait for the client, during which the lease may be reclaimed. */
  startWaiting(options?: WaitOptions): void;
  stopWaiting(): void;
  /** Returns the bytes to the budget. The lease is not charged afterwards. */
  release(): void;
}

export interface WaitOptions {
  /** Also charged during the wait, but only once if several leases wait to send it. */
  chunk?: Buffer;
  /** Frees the lease's memory when it is reclaimed. Default: closes the connection. */
  onReclaim?: () => void;
}

interface Account {
  bytes: number;
  isReleased: boolean;
  disconnect: () => void;
}

interface Wait extends WaitOptions {
  startedAt: number;
}

interface RoomOptions {
  ceiling: number;
  /**
   * Whether a lack of room means that not even a small request can be served. Every waiting lease
   * may then be reclaimed, however small it is and however briefly it has waited.
   */
  isEmergency: boolean;
}

/** Accounts for the bytes that requests hold. */
export class ByteBudget {
  readonly #limits: BudgetLimits;
  /** The accounts that wait for their clients, longest wait first. */
  readonly #waits = new Map<Account, Wait>();
  /** How many accounts wait to send each chunk. */
  readonly #chunkReferences = new Map<Buffer, number>();
  #usedBytes = 0;
  #waitingBytes = 0;

  constructor(limits: BudgetLimits = BUDGET_LIMITS) {
    this.#limits = limits;
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  /**
   * Opens an empty lease.
   *
   * @param disconnect closes the client's connection, when the lease is reclaimed
   */
  lease(disconnect: () => void): Lease {
    const account: Account = { bytes: 0, isReleased: false, disconnect };
    const waits = this.#waits;

    return {
      get bytes() {
        return account.bytes;
      },
      get isWaitingForClient() {
        return waits.has(account);
      },
      tryResize: (bytes) => this.#tryResize(account, bytes),
      forceResize: (bytes) => {
        this.#resize(account, bytes);
        this.#reclaimOverdraft();
      },
      startWaiting: (options = {}) => this.#startWaiting(account, options),
      stopWaiting: () => this.#stopWaiting(account),
      release: () => this.#release(account),
    };
  }

  #tryResize(account: Account, bytes: number): boolean {
    const { totalBytes, smallLeaseBytes, headroomBytes } = this.#limits;
    const isSmall = bytes <= smallLeaseBytes;
    const ceiling = isSmall ? totalBytes : totalBytes - headroomBytes;
    const heldBytes = account.bytes;
    const hasRoom =
      bytes <= heldBytes || this.#makeRoom(bytes - heldBytes, { ceiling, isEmergency: isSmall });

    // Making room may have reclaimed this very lease.
    if (!hasRoom || account.bytes !== heldBytes) {
      return false;
    }
    this.#resize(account, bytes);
    return true;
  }

  #resize(account: Account, bytes: number): void {
    if (account.isReleased) {
      return;
    }

    this.#usedBytes += bytes - account.bytes;
    if (this.#waits.has(account)) {
      this.#waitingBytes += bytes - account.bytes;
    }
    account.bytes = bytes;
  }

  #reclaimOverdraft(): void {
    this.#makeRoom(0, { ceiling: this.#limits.totalBytes, isEmergency: false });
  }

  /** Reclaims the leases of slow clients until `extraBytes` fit, if that is possible. */
  #makeRoom(extraBytes: number, { ceiling, isEmergency }: RoomOptions): boolean {
    const hasRoom = () => this.#usedBytes + extraBytes <= ceiling;
    if (hasRoom()) {
      return true;
    }

    const { slowClientBytes, slowClientMs, smallLeaseBytes } = this.#limits;
    const now = performance.now();
    for (const [account, { startedAt, chunk, onReclaim }] of this.#waits) {
      const isSlow = isEmergency || now - startedAt >= slowClientMs;
      if (hasRoom() || !isSlow || this.#waitingBytes <= slowClientBytes) {
        break;
      }

      const heldBytes = account.bytes + (chunk?.length ?? 0);
      const isWorthReclaiming = heldBytes > (isEmergency ? 0 : smallLeaseBytes);
      if (isWorthReclaiming) {
        this.#stopWaiting(account);
        this.#resize(account, 0);
        (onReclaim ?? account.disconnect)();
      }
    }
    return hasRoom();
  }

  #startWaiting(account: Account, { chunk, onReclaim }: WaitOptions): void {
    if (account.isReleased || this.#waits.has(account)) {
      return;
    }

    if (chunk !== undefined) {
      this.#referenceChunk(chunk, +1);
      this.#reclaimOverdraft();
    }
    this.#waits.set(account, { startedAt: performance.now(), chunk, onReclaim });
    this.#waitingBytes += account.bytes;
  }

  #stopWaiting(account: Account): void {
    const wait = this.#waits.get(account);
    if (wait === undefined) {
      return;
    }

    this.#waits.delete(account);
    this.#waitingBytes -= account.bytes;
    if (wait.chunk !== undefined) {
      this.#referenceChunk(wait.chunk, -1);
    }
  }

  #referenceChunk(chunk: Buffer, change: 1 | -1): void {
    const before = this.#chunkReferences.get(chunk) ?? 0;
    const after = before + change;
    if (after === 0) {
      this.#chunkReferences.delete(chunk);
    } else {
      this.#chunkReferences.set(chunk, after);
    }

    if (before === 0 || after === 0) {
      this.#usedBytes += change * chunk.length;
      this.#waitingBytes += change * chunk.length;
    }
  }

  #release(account: Account): void {
    this.#stopWaiting(account);
    this.#resize(account, 0);
    account.isReleased = true;
  }
}
