// The plain-object type of every message, derived from the classes that pbts generates. Those
// classes do not describe what `encode` and `decode` exchange: they use null for an absent field,
// TypeScript enums for enums, and have extra properties for oneofs and unknown fields.
import type { dnd } from "./generated/types.ts";

type Schema = typeof dnd.v1;

/** The name of a message in the `.proto` files. */
export type MessageName = {
  [Name in keyof Schema]: Schema[Name] extends new () => object ? Name : never;
}[keyof Schema];

/**
 * Every message by name, as `decode` returns it. 64-bit integers are numbers. An `optional`
 * field is `undefined` when absent, and any other field has its default value.
 */
export type Messages = { [Name in MessageName]: PlainValue<InstanceType<Schema[Name]>> };

/** A message as `encode` accepts it: any field may be omitted, also in nested messages. */
export type MessageInput<Name extends MessageName> = DeepPartial<Messages[Name]>;

/** Converts a generated enum type to the union of its numbers. Leaves `number` unchanged. */
export type PlainNumber<T extends number> = `${T}` extends `${infer N extends number}` ? N : never;

type PlainValue<T> = T extends string | boolean | Uint8Array
  ? T
  : T extends number
    ? PlainNumber<T>
    : T extends (infer Element)[]
      ? PlainValue<Element>[]
      : T extends dnd.v1.Entry
        ? Entry
        : T extends dnd.v1.EntryHeader
          ? EntryHeader
          : PlainMessage<T>;

// In a generated class, only the properties that are not fields can be undefined.
type PlainMessage<T> = Flatten<
  {
    [K in keyof T as undefined extends T[K] ? never : null extends T[K] ? never : K]: PlainValue<
      T[K]
    >;
  } & {
    [K in keyof T as null extends T[K] ? K : never]?: PlainValue<NonNullable<T[K]>>;
  }
>;

type DeepPartial<T> = T extends string | number | boolean | Uint8Array | undefined
  ? T
  : T extends (infer Element)[]
    ? readonly DeepPartial<Element>[]
    : { [K in keyof T]?: DeepPartial<T[K]> };

type WithOptional<T, K extends keyof T> = Flatten<Omit<T, K> & Partial<Pick<T, K>>>;

/** Merges an intersection into one object type, which editors display field by field. */
type Flatten<T> = { [K in keyof T]: T[K] } & {};

/**
 * One version of one key. An entry without a `value` is a tombstone. Applications construct entries
 * as well as decode them, so `shortTombstone` may be omitted.
 */
export type Entry = WithOptional<PlainMessage<dnd.v1.Entry>, "shortTombstone"> & {
  /**
   * Never present. The types that may omit a value have a `size`, so the compiler rejects them as
   * entries. Stored or replicated, they would delete their key.
   */
  size?: never;
};

/** An entry without its value. A header from the store's index also lacks the content type. */
export type EntryHeader = Omit<Entry, "value" | "size"> & {
  /** The size of the value in bytes, or undefined for a tombstone. */
  size: number | undefined;
};

// Short names for the messages that other packages pass around.

// gossip.proto
export type Packet = Messages["Packet"];
export type Ping = Messages["Ping"];
export type Ack = Messages["Ack"];
export type PingRequest = Messages["PingRequest"];
export type Invitation = Messages["Invitation"];
export type SyncRequest = Messages["SyncRequest"];
export type MemberUpdate = Messages["MemberUpdate"];

// peer.proto
export type ReplicaStatus = Messages["ReplicaStatus"];
export type RoutingTableMessage = Messages["RoutingTable"];
export type ListedEntry = Messages["ListedEntry"];
export type PollChangesRequest = Messages["PollChangesRequest"];
export type PollChangesResponse = Messages["PollChangesResponse"];
export type ChangeMessage = Messages["Change"];
export type PaxosResponse = Messages["PaxosResponse"];
export type PaxosMessage = Messages["PaxosMessage"];
export type Proposal = Messages["Proposal"];
export type Intent = Messages["Lock"];
export type KeyLock = Messages["KeyLock"];
export type Decision = Messages["Decision"];
export type JournalPage = Messages["JournalPage"];
export type Attempt = Messages["Attempt"];
export type Vote = Messages["Vote"];
export type ListVersionsRequest = Messages["ListVersionsRequest"];
export type ListVersionsResponse = Messages["ListVersionsResponse"];
export type KeyVersion = Messages["KeyVersion"];

// storage.proto
export type PlacementSnapshot = Messages["PlacementSnapshot"];
export type SealedSnapshot = Messages["SealedSnapshot"];
