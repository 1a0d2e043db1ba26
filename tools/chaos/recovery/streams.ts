// The kinds of call that each client of the load repeats. The rates are low, because all nodes
// share one machine, and a cluster that is saturated without a fault has no baseline.
import type { KeyValue } from "@dnd/api";
import type { NodeProcess } from "@dnd/harness";

export interface Stream {
  name: string;
  /** The calls of each client. */
  perSecond: number;
  /** `index` counts the calls of one client in this stream. */
  keyOf: (clientName: string, index: number) => string;
  send: (key: string, via: { client: KeyValue; home: NodeProcess }) => Promise<unknown>;
}

/** A client runs the calls on one key in order, so a late call on a hot key delays the next. */
export const HOT_KEY_STREAMS: readonly Stream[] = [
  {
    name: "put of a hot key",
    perSecond: 1,
    keyOf: (clientName) => `load/heartbeat/${clientName}`,
    send: (key, { client }) => client.put(key, Date.now()),
  },
  {
    name: "quorum put of a hot key",
    perSecond: 1 / 3,
    keyOf: (clientName) => `load/session/${clientName}`,
    send: (key, { client }) => client.put(key, Date.now(), { w: "quorum" }),
  },
  {
    name: "quorum get of a hot key",
    perSecond: 1 / 3,
    keyOf: (clientName) => `load/session/${clientName}`,
    send: (key, { client }) => client.get(key, { r: "quorum" }),
  },
  {
    name: "update() of a hot key",
    perSecond: 1 / 3,
    keyOf: (clientName) => `load/cart/${clientName}`,
    send: (key, { client }) => client.update<number>(key, (count = 0) => count + 1),
  },
  {
    name: "increment of a shared key",
    perSecond: 1 / 3,
    keyOf: () => "load/counter",
    send: (key, { client }) => client.increment(key),
  },
];

/** Each value is its key. */
export const NEW_KEY_PUTS: Stream = {
  name: "put of a new key",
  perSecond: 1 / 3,
  keyOf: ascendingKeys("load/event"),
  send: (key, { client }) => client.put(key, key),
};

export const NEW_KEY_UPDATES: Stream = {
  name: "increment of a new key",
  perSecond: 1 / 3,
  keyOf: ascendingKeys("load/window"),
  send: (key, { client }) => client.increment(key),
};

export const ALL_STREAMS: readonly Stream[] = [...HOT_KEY_STREAMS, NEW_KEY_PUTS, NEW_KEY_UPDATES];

/** Ascending keys always lie ahead of a background scan, which must end nevertheless. */
function ascendingKeys(prefix: string): Stream["keyOf"] {
  return (clientName, index) => `${prefix}/${String(index).padStart(8, "0")}/${clientName}`;
}
