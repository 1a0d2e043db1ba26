// The data sets and the request mixes of the comparison.
import { randomBytes } from "node:crypto";
import type { Connection, Driver, Level } from "./systems/system.ts";
import { scrambledZipfian } from "./zipfian.ts";

export const SMALL_VALUE_BYTES = 100;
const YCSB_VALUE_BYTES = 1000;
export const SMALL_RECORD_COUNT = 10_000;

/** Values are slices of random text, so that no store gains from compressing them. */
const RANDOM_TEXT = randomBytes(1 << 20).toString("base64url");
const JSON_OVERHEAD_BYTES = '{"data":""}'.length;

export interface Workload {
  name: string;
  /** A driver runs the workload at each level that it offers for all of these operations. */
  operations: (keyof Driver["levels"])[];
  /** Performs one operation. */
  run: (connection: Connection, level: Level) => Promise<unknown>;
}

/** Workloads that run one after another on the same data set. */
export interface Suite {
  recordCount: number;
  valueBytes: number;
  workloads: Workload[];
}

export function keyOf(index: number): string {
  return `user${index}`;
}

/** Returns a JSON document of exactly `bytes` bytes. */
export function randomValue(bytes: number): string {
  const start = randomIndex(RANDOM_TEXT.length - bytes);
  return `{"data":"${RANDOM_TEXT.slice(start, start + bytes - JSON_OVERHEAD_BYTES)}"}`;
}

/** Single operations on small values, with uniformly distributed keys. */
export function smallValueSuite(recordCount: number): Suite {
  const valueBytes = SMALL_VALUE_BYTES;
  const { read, write } = accessors(valueBytes);
  const nextKey = () => keyOf(randomIndex(recordCount));

  const workloads: Workload[] = [
    { name: "PUT", operations: ["put"], run: (to, level) => write(to, nextKey(), level) },
    { name: "GET", operations: ["get"], run: (from, level) => read(from, nextKey(), level) },
    {
      name: "Increment",
      operations: ["increment"],
      run: (connection, level) =>
        connection.increment?.("counter", level) ?? Promise.reject(new Error("Not supported")),
    },
  ];
  return { recordCount, valueBytes, workloads };
}

/** YCSB's core workloads, in the order that its documentation recommends. */
export function ycsbSuite(recordCount: number): Suite {
  const valueBytes = YCSB_VALUE_BYTES;
  const { read, write } = accessors(valueBytes);

  async function readModifyWrite(connection: Connection, key: string, level: Level): Promise<void> {
    await read(connection, key, level);
    await write(connection, key, level);
  }

  function mix(name: string, readShare: number, update = write): Workload {
    return {
      name,
      operations: readShare === 1 ? ["get"] : ["get", "put"],
      run(connection, level) {
        const key = keyOf(scrambledZipfian(Math.random(), recordCount));
        const operation = Math.random() < readShare ? read : update;
        return operation(connection, key, level);
      },
    };
  }

  const workloads = [
    mix("YCSB A", 0.5),
    mix("YCSB B", 0.95),
    mix("YCSB C", 1),
    mix("YCSB F", 0.5, readModifyWrite),
  ];
  return { recordCount, valueBytes, workloads };
}

type Accessor = (connection: Connection, key: string, level: Level) => Promise<unknown>;

function accessors(valueBytes: number): { read: Accessor; write: Accessor } {
  return {
    async read(connection, key, level) {
      const bytes = await connection.get(key, level);
      if (bytes !== valueBytes) {
        throw new Error(`Read ${bytes} bytes instead of ${valueBytes}`);
      }
    },
    write: (connection, key, level) => connection.put(key, randomValue(valueBytes), level),
  };
}

function randomIndex(count: number): number {
  return Math.floor(Math.random() * count);
}
