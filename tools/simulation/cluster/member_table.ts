/**
 * What one node knows about a member. As in @dnd/gossip, a removal overrides the generation that it
 * names, and a member rejoins with the next generation.
 */
export interface MemberRecord {
  readonly generation: number;
  /** Whether the member has left, was forgotten or was replaced. */
  readonly isRemoved: boolean;
}

/** One node's records of all members that it has heard of, including itself. It is durable. */
export class MemberTable {
  readonly #records = new Map<string, MemberRecord>();
  readonly #labels = new Map<string, { group: string | undefined; revision: number }>();
  readonly #onRemoval: (id: string) => void;

  constructor(onRemoval: (id: string) => void) {
    this.#onRemoval = onRemoval;
  }

  /** The members that have not been removed. */
  get memberIds(): string[] {
    return [...this.#records.keys()].filter((id) => !this.isRemoved(id));
  }

  has(id: string): boolean {
    return this.#records.has(id);
  }

  recordOf(id: string): MemberRecord {
    return this.#records.get(id) ?? { generation: 0, isRemoved: false };
  }

  isRemoved(id: string): boolean {
    return this.recordOf(id).isRemoved;
  }

  groupOf(id: string): string | undefined {
    return this.#labels.get(id)?.group;
  }

  /** A member sets only its own group, which the others learn by merging. */
  setGroup(id: string, group: string | undefined): void {
    this.#labels.set(id, { group, revision: this.#labelRevisionOf(id) + 1 });
  }

  remove(id: string): void {
    this.apply(id, { ...this.recordOf(id), isRemoved: true });
  }

  rejoin(id: string): void {
    this.apply(id, { generation: this.recordOf(id).generation + 1, isRemoved: false });
  }

  merge(other: MemberTable): void {
    for (const [id, label] of other.#labels) {
      if (label.revision > this.#labelRevisionOf(id)) {
        this.#labels.set(id, label);
      }
    }
    for (const [id, record] of other.#records) {
      this.apply(id, record);
    }
  }

  /** Adopts a record, unless this table has the same or a newer one. */
  apply(id: string, record: MemberRecord): void {
    if (this.has(id) && precedenceOf(record) <= precedenceOf(this.recordOf(id))) {
      return;
    }

    this.#records.set(id, record);
    if (record.isRemoved) {
      this.#onRemoval(id);
    }
  }

  #labelRevisionOf(id: string): number {
    return this.#labels.get(id)?.revision ?? 0;
  }
}

function precedenceOf({ generation, isRemoved }: MemberRecord): number {
  return 2 * generation + Number(isRemoved);
}
