// The enums of the schema as plain objects with camelCase members. Their types are derived from the
// generated enums, so the compiler rejects a member that is missing or has the wrong number.
//
// Protobuf enums are open: `decode` passes on a number that this release does not know.
import type { dnd } from "./generated/types.ts";
import type { PlainNumber } from "./messages.ts";

type CamelCase<Name extends string> = Name extends `${infer Head}_${infer Tail}`
  ? `${Lowercase<Head>}${Capitalize<CamelCase<Tail>>}`
  : Lowercase<Name>;

type PlainEnum<Enum, Prefix extends string> = {
  readonly [
    K in keyof Enum as K extends `${Prefix}${infer Name}` ? CamelCase<Name> : never
  ]: Enum[K] extends number ? PlainNumber<Enum[K]> : never;
};

/** The state of a cluster member. At the same incarnation, the greater state wins. */
export const MemberState: PlainEnum<typeof dnd.v1.MemberState, "MEMBER_STATE_"> = {
  unspecified: 0,
  alive: 1,
  suspect: 2,
  dead: 3,
  stopped: 4,
  left: 5,
  forgotten: 6,
};
export type MemberState = PlainNumber<dnd.v1.MemberState>;

/** What happened to a key in the change feed. */
export const ChangeType: PlainEnum<typeof dnd.v1.ChangeType, "CHANGE_TYPE_"> = {
  unspecified: 0,
  put: 1,
  delete: 2,
  expire: 3,
};
export type ChangeType = PlainNumber<dnd.v1.ChangeType>;
