// An edit must cost as much as its changes, so it cannot copy the collection. It must also leave
// the previous version readable, because a script or a transaction that fails returns to it. Each
// version therefore takes over the map of the previous one, which rebuilds it if necessary.
import { type CollectionType, encode, type Members } from "./encoding.ts";
import { copyWithRankings, updateRankings } from "./ranking.ts";

/** The new value of each member that changes, with null for one that is deleted. */
export type Changes<Value> = ReadonlyMap<string, Value | null>;

/** A decoded collection, and the size of its JSON in bytes. */
export interface Collection<Value> {
  readonly type: CollectionType<Value>;
  readonly members: Members<Value>;
  readonly length: number;
}

export class EditedCollection<Value = unknown> implements Collection<Value> {
  readonly type: CollectionType<Value>;
  readonly length: number;
  readonly #previous: Collection<Value>;
  readonly #changes: Changes<Value>;
  #members: Map<string, Value> | undefined;

  /** Does not take over the map yet, so refusing the result for its `length` costs nothing. */
  constructor(previous: Collection<Value>, changes: Changes<Value>) {
    const { type, members } = previous;
    this.type = type;
    this.#previous = previous;
    this.#changes = changes;

    // Each member is counted with the comma or bracket that follows it.
    const lengthOf = (name: string, value: Value | null) =>
      value === null ? 0 : type.encodeMember(name, value).length + 1;
    this.length = members.size === 0 ? "{".length : previous.length;
    for (const [name, value] of changes) {
      this.length += lengthOf(name, value) - lengthOf(name, members.get(name) ?? null);
    }
  }

  /** Valid until the members of a later version are read. */
  get members(): Members<Value> {
    return (this.#members ??= this.#build());
  }

  encode(): Uint8Array {
    const previous = this.#previous;
    const difference = isEdited(previous)
      ? undefined
      : { base: previous.members, changes: this.#changes };
    return encode(this.type, this.#takeMembers(), difference);
  }

  /** Returns the members in a map that no later version will change. */
  #takeMembers(): Map<string, Value> {
    const members = this.#members ?? this.#build();
    this.#members = undefined;
    return members;
  }

  #build(): Map<string, Value> {
    const edits = [this.#changes];
    let base = this.#previous;
    while (isEdited(base) && base.#members === undefined) {
      edits.push(base.#changes);
      base = base.#previous;
    }

    const members = isEdited(base) ? base.#takeMembers() : copyWithRankings(base.members);
    for (const changes of edits.reverse()) {
      updateRankings(members, changes);
      changes.forEach((value, name) =>
        value === null ? members.delete(name) : members.set(name, value),
      );
    }
    return members;
  }
}

function isEdited<Value>(collection: Collection<Value>): collection is EditedCollection<Value> {
  return collection instanceof EditedCollection;
}
