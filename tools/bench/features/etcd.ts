// The same features on three etcd members, through their leader. Keys go over gRPC, in pages as
// large as dnd's. Watches and locks use the JSON gateway.
import { once } from "node:events";
import { connect } from "node:http2";
import type { Cluster } from "@dnd/harness";
import { deployEtcd } from "../comparison/systems/etcd.ts";
import { callKv, increment } from "../comparison/systems/etcd_client.ts";
import { HOST } from "../comparison/systems/system.ts";
import {
  type Case,
  chunksOf,
  counterRuns,
  createRuns,
  type Entries,
  folderOf,
  type Interface,
  LAST_COUNT,
  PAGE_SIZE,
  repeated,
  singleKey,
} from "./features.ts";

/** etcd's default limit of the operations in a transaction. */
const MAX_TRANSACTION_SIZE = 128;

const bytesOf = (text: string) => Buffer.from(text);

/** Selects the keys with a prefix that ends in a slash. */
function rangeOf(prefix: string) {
  return { key: bytesOf(prefix), rangeEnd: bytesOf(`${prefix.slice(0, -1)}0`) };
}

export async function startEtcd(cluster: Cluster): Promise<Interface & Disposable> {
  const deployment = await deployEtcd(cluster);
  const url = `http://${HOST}:${await deployment.findPort()}`;
  const session = connect(url);
  await once(session, "connect");

  const post = (path: string, body: object, signal?: AbortSignal) =>
    fetch(`${url}/v3/${path}`, { method: "POST", body: JSON.stringify(body), signal });
  const callGateway = async (path: string, body: object) =>
    (await (await post(path, body)).json()) as Record<string, string>;
  const read = async (range: object) => (await callKv(session, "Range", range)).kvs ?? [];
  const put = (key: string, value: string) => ({ key: bytesOf(key), value: bytesOf(value) });

  async function store(entries: Entries): Promise<void> {
    for (const chunk of chunksOf(entries, MAX_TRANSACTION_SIZE)) {
      await callKv(session, "Txn", {
        success: chunk.map((entry) => ({ requestPut: put(...entry) })),
      });
    }
  }
  const storeKeys = ({ keys, value }: Case) => store(keys.map((key) => [key, value]));

  async function listAll(prefix: string, { keysOnly }: { keysOnly: boolean }): Promise<string[]> {
    const keys: string[] = [];
    const range = { ...rangeOf(prefix), limit: PAGE_SIZE, keysOnly };
    while (true) {
      const page = await read(range);
      for (const { key, value } of page) {
        keys.push(key.toString());
        JSON.parse(keysOnly ? "0" : value.toString());
      }
      if (page.length < PAGE_SIZE) {
        return keys;
      }
      range.key = bytesOf(`${keys.at(-1)}\0`);
    }
  }
  const countWithValues = async ({ prefix }: Case) =>
    (await listAll(prefix, { keysOnly: false })).length;

  async function patch({ prefix }: Case): Promise<void> {
    const key = singleKey(prefix);
    const [current] = await read({ key: bytesOf(key) });
    const document = JSON.parse(current?.value.toString() ?? "") as Record<string, number>;
    document["field7"] = Math.random();
    await callKv(session, "Txn", {
      compare: [
        { key: bytesOf(key), target: "Mod", result: "Equal", modRevision: current?.modRevision },
      ],
      success: [{ requestPut: put(key, JSON.stringify(document)) }],
    });
  }

  async function readKeys({ keys }: Case): Promise<number> {
    const replies = chunksOf(keys, MAX_TRANSACTION_SIZE).map((chunk) =>
      callKv(session, "Txn", {
        success: chunk.map((key) => ({ requestRange: { key: bytesOf(key) } })),
      }),
    );
    return (await Promise.all(replies)).flatMap(({ responses = [] }) => responses).length;
  }

  const creationOf = (keys: string[], value: string) => ({
    compare: keys.map((key) => ({
      key: bytesOf(key),
      target: "Mod",
      result: "Equal",
      modRevision: 0,
    })),
    success: keys.map((key) => ({ requestPut: put(key, value) })),
  });
  async function createAll(keys: string[], value: string): Promise<void> {
    const { succeeded } = await callKv(session, "Txn", creationOf(keys, value));
    if (succeeded !== true) {
      throw new Error(`Cannot create ${keys.join(", ")} in etcd: a key exists`);
    }
  }

  const runs: Interface["runs"] = {
    ...createRuns({ create: (key, value) => createAll([key], value), createAll }),
    ...counterRuns(({ key, value, counter }) =>
      increment(session, bytesOf(counter), creationOf([key], value)),
    ),
    get: ({ prefix }) => read({ key: bytesOf(singleKey(prefix)) }),
    put: ({ prefix, value }) => callKv(session, "Put", put(singleKey(prefix), value)),
    "put-if": ({ prefix, value }) =>
      callKv(session, "Txn", {
        compare: [
          { key: bytesOf(singleKey(prefix)), target: "Mod", result: "Greater", modRevision: 0 },
        ],
        success: [{ requestPut: put(singleKey(prefix), value) }],
      }),
    delete: ({ prefix }) => callKv(session, "DeleteRange", { key: bytesOf(singleKey(prefix)) }),
    increment: repeated(({ prefix }) => increment(session, bytesOf(singleKey(prefix)))),
    patch,
    update: patch,
    lock: repeated(async ({ prefix }) => {
      const { ID: lease } = await callGateway("lease/grant", { TTL: 30 });
      const { key } = await callGateway("lock/lock", { name: btoa(singleKey(prefix)), lease });
      await callGateway("lock/unlock", { key });
    }),
    "batch-get": readKeys,
    "transaction-get": readKeys,
    "batch-put": storeKeys,
    import: storeKeys,
    list: async ({ prefix }) => (await listAll(prefix, { keysOnly: true })).length,
    "list-values": countWithValues,
    export: countWithValues,
    "watch-initial": countWithValues,
    "list-folder": async ({ prefix }) =>
      (await read({ ...rangeOf(folderOf(prefix, 7)), keysOnly: true })).length,
    "list-folders": async ({ prefix }) => {
      const keys = await listAll(prefix, { keysOnly: true });
      return new Set(keys.map((key) => key.slice(0, key.indexOf("/", prefix.length)))).size;
    },
    "list-first": async ({ prefix }) =>
      (await read({ ...rangeOf(prefix), limit: LAST_COUNT, keysOnly: true })).length,
    "list-last": async ({ prefix }) =>
      (await read({ ...rangeOf(prefix), limit: LAST_COUNT, keysOnly: true, sortOrder: "Descend" }))
        .length,
    "delete-prefix": async ({ prefix }) =>
      Number((await callKv(session, "DeleteRange", rangeOf(prefix))).deleted),
    "watch-change": {
      async prepare({ prefix, value }) {
        const key = singleKey(prefix);
        const closing = new AbortController();
        const { body } = await post(
          "watch",
          { create_request: { key: btoa(key) } },
          closing.signal,
        );
        const events = body?.getReader();
        await events?.read();
        return {
          run: () => Promise.all([events?.read(), callKv(session, "Put", put(key, value))]),
          close: () => closing.abort(),
        };
      },
    },
  };
  return {
    name: "etcd",
    pids: deployment.pids,
    store,
    runs,
    [Symbol.dispose]: () => session.destroy(),
  };
}
