// An edit must cost as much as its changes, so it cannot copy the hash. It must also leave the
// previous version readable, because a script or a transaction that fails returns to that version.
// Each version therefore takes over the map of the previous one, which rebuilds it if necessary.

/**
 * The fields of a hash in the order of their creation. Names and values are escaped like keys, and
 * have one character for each byte of their UTF-8, which is slow to decode for binary data.
 */
export type Fields = ReadonlyMap<string, string>;

/** The new value of each field that changes, with null for one that is deleted. */
export type Changes = ReadonlyMap<string, string | null>;

/** A decoded hash, and the size of its JSON in bytes. */
interface Hash {
  readonly fields: Fields;
  readonly length: number;
}

export class EditedHash implements Hash {
  readonly length: number;
  readonly #previous: Hash;
  readonly #changes: Changes;
  #fields: Map<string, string> | undefined;

  /** Does not take over the map yet, so refusing the result for its `length` costs nothing. */
  constructor(previous: Hash, changes: Changes) {
    this.#previous = previous;
    this.#changes = changes;

    // Each member is counted with the comma or brace that follows it.
    const { fields } = previous;
    this.length = fields.size === 0 ? "{".length : previous.length;
    for (const [name, value] of changes) {
      this.length += memberLength(name, value) - memberLength(name, fields.get(name) ?? null);
    }
  }

  /** Valid until the fields of a later version are read. */
  get fields(): Fields {
    return (this.#fields ??= this.#build());
  }

  /** Returns the fields in a map that no later version will change. */
  takeFields(): Map<string, string> {
    const fields = this.#fields ?? this.#build();
    this.#fields = undefined;
    return fields;
  }

  #build(): Map<string, string> {
    const edits = [this.#changes];
    let base = this.#previous;
    while (base instanceof EditedHash && base.#fields === undefined) {
      edits.push(base.#changes);
      base = base.#previous;
    }

    const fields = base instanceof EditedHash ? base.takeFields() : new Map(base.fields);
    for (const changes of edits.reverse()) {
      changes.forEach((value, name) =>
        value === null ? fields.delete(name) : fields.set(name, value),
      );
    }
    return fields;
  }
}

function memberLength(name: string, value: string | null): number {
  return value === null ? 0 : `${JSON.stringify(name)}:${JSON.stringify(value)},`.length;
}
