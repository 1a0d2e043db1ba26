// One memory budget for everything that a node holds on behalf of its clients.
//
// A shared budget is easy to monopolize, so two rules protect well-behaved clients:
//
//   - The last part of the budget is headroom, which only small requests may use.
//   - Bytes that wait for a slow client can be reclaimed, by rejecting its request or, if the
//     response has begun, by closing its connection.

const MIB = 1024 * 1024;

export const BUDGET_LIMITS = {
  totalBytes: 128 * MIB,
  /** A lease up to this size may use the whole budget. */
  smallLeaseBytes: 64 * 1024,
  /** A larger lease must leave this much free for the small ones. */
  headroomBytes: 32 * MIB,
  /** When the budget runs out, slow clients may keep this much in total. */
  slowClientBytes: 32 * MIB,
  /** A client is slow once the node has waited this long for it to send or to read. */
  slowClientMs: 1_000,
};

/** The part of the budget that one request holds. */
export interface Lease {
  readonly bytes: number;
  /** Changes the size of the lease if the budget allows it. Shrinking always succeeds. */
  tryResize(bytes: number): boolean;
  /** Changes the size of the lease even beyond the budget, for work that cannot be refused. */
  forceResize(bytes: number): void;
  /**
   * Starts or restarts a wait for the client, during which the lease may be reclaimed.
   *
   * @param onReclaim frees the lease's memory. Default: closes the connection
   */
  startWaiting(onReclaim?: () => void): void;
  stopWaiting(): void;
  /** Returns the bytes to the budget. The lease is not charged afterwards. */
  release(): void;
}

/** A lease as the budget sees it. */
interface Account extends Lease {
  bytes: number;
  isReleased: boolean;
}

/** Accounts for the bytes that requests hold. */
export class ByteBudget {
  readonly #limits: typeof BUDGET_LIMITS;
  /** The accounts that wait for their clients, longest wait first. */
  readonly #waits = new Map<Account, { startedAt: number; onReclaim: () => void }>();
  #usedBytes = 0;
  #waitingBytes = 0;

  constructor(limits = BUDGET_LIMITS) {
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
    const account: Account = {
      bytes: 0,
      isReleased: false,
      tryResize: (bytes) => this.#tryResize(account, bytes),
      forceResize: (bytes) => {
        this.#resize(account, bytes);
        this.#makeRoom(0, this.#limits.totalBytes, { isEmergency: false });
      },
      startWaiting: (onReclaim = disconnect) => {
        this.#stopWaiting(account);
        if (!account.isReleased) {
          this.#waits.set(account, { startedAt: performance.now(), onReclaim });
          this.#waitingBytes += account.bytes;
        }
      },
      stopWaiting: () => this.#stopWaiting(account),
      release: () => {
        this.#stopWaiting(account);
        this.#resize(account, 0);
        account.isReleased = true;
      },
    };
    return account;
  }

  #tryResize(account: Account, bytes: number): boolean {
    const { totalBytes, smallLeaseBytes, headroomBytes } = this.#limits;
    const isSmall = bytes <= smallLeaseBytes;
    const ceiling = isSmall ? totalBytes : totalBytes - headroomBytes;
    const heldBytes = account.bytes;
    const hasRoom =
      bytes <= heldBytes || this.#makeRoom(bytes - heldBytes, ceiling, { isEmergency: isSmall });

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

  /**
   * Reclaims the leases of slow clients until `extraBytes` fit, if that is possible. In an
   * emergency, when not even a small request fits, every waiting lease may be reclaimed, however
   * small it is and however briefly it has waited.
   */
  #makeRoom(
    extraBytes: number,
    ceiling: number,
    { isEmergency }: { isEmergency: boolean },
  ): boolean {
    const { slowClientBytes, slowClientMs, smallLeaseBytes } = this.#limits;
    const hasRoom = () => this.#usedBytes + extraBytes <= ceiling;

    for (const [account, { startedAt, onReclaim }] of this.#waits) {
      const isSlow = isEmergency || performance.now() - startedAt >= slowClientMs;
      if (hasRoom() || !isSlow || this.#waitingBytes <= slowClientBytes) {
        break;
      }

      if (account.bytes > (isEmergency ? 0 : smallLeaseBytes)) {
        this.#stopWaiting(account);
        this.#resize(account, 0);
        onReclaim();
      }
    }
    return hasRoom();
  }

  #stopWaiting(account: Account): void {
    if (this.#waits.delete(account)) {
      this.#waitingBytes -= account.bytes;
    }
  }
}
