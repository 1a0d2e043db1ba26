/**
 * A database with the [abstract-level](https://github.com/Level/abstract-level) interface, such as
 * a `ClassicLevel`, a `MemoryLevel` or a sublevel. Batches must be atomic, and an iterator must
 * read from a snapshot taken when it is created.
 */
export interface Level {
  open(): Promise<void>;
  close(): Promise<void>;
  getSync(key: Buffer, options: object): unknown;
  getMany(keys: string[], options: object): Promise<unknown[]>;
  batch(): {
    put(key: string, value: unknown, options?: object): unknown;
    del(key: string, options?: object): unknown;
    write(options: { sync: boolean }): Promise<void>;
  };
  iterator(options: object): {
    nextv(size: number): Promise<unknown[]>;
    /** Needed only if the iterator can skip unreadable rows without failing at once. */
    seek?(target: string): void;
    close(): Promise<void>;
  };
}
