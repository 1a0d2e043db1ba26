import {
  type BatchOperation,
  type BatchOptions,
  type EntriesOptions,
  ignoreNotFound,
  type Item,
  type KeyValue,
  type ListOptions,
  markedItems,
  normalizePreconditions,
  type Page,
  type PatchOptions,
  type PutOptions,
  type ReadOptions,
  type UpdateOptions,
  type Updater,
} from "@dnd/api";
import { acquireLock, runTransact, runUpdate } from "@dnd/locking";
import { AutoBatcher } from "./batching/auto_batcher.ts";
import { sendBatch } from "./batching/batch.ts";
import { decodeBatchResult, decodeExpiry, decodeWriteResult } from "./decode.ts";
import { encodeOperation } from "./encode.ts";
import {
  deleteCall,
  getCall,
  incrementCall,
  operationCall,
  patchCall,
  putCall,
} from "./key_call.ts";
import { listAllPages, listPage } from "./list.ts";
import { deletePrefix } from "./prefix_delete.ts";
import { sendTransaction } from "./transaction.ts";
import type { Transport } from "./transport.ts";
import { watchChanges } from "./watch/watch.ts";

type KeyValueApi = Omit<KeyValue, "ready" | "close" | typeof Symbol.asyncDispose>;

/** Implements {@linkcode KeyValue} over HTTP, except for its lifecycle methods. */
export function createKeyValueApi(
  transport: Transport,
  { autoBatch }: { autoBatch: boolean },
): KeyValueApi {
  // Locks use a batcher without a window, so that a renewal never waits behind other calls until
  // the lock has expired.
  const forLocks = createMethods(
    transport,
    new AutoBatcher(transport, { autoBatch, isBounded: false }),
  );

  return {
    ...createMethods(transport, new AutoBatcher(transport, { autoBatch, isBounded: true })),
    lock: (key, options) => {
      const { closing, defaultTimeoutMs: timeoutMs } = transport;
      // A waiter mostly reads, so the nodes would report the contention only after it had collided.
      const onContention = () => transport.nodes.recordContention(key);
      return acquireLock({ key, store: forLocks, closing, timeoutMs, onContention }, options);
    },
  };
}

function createMethods(transport: Transport, batcher: AutoBatcher): Omit<KeyValueApi, "lock"> {
  /** @param levels those that the call takes. A node refuses the other. */
  function withDefaults<Options extends BatchOptions>(options: Options, ...levels: ("r" | "w")[]) {
    // A spread with an added property would give each call a hidden class of its own in V8.
    const timeoutMs = options.timeoutMs ?? transport.defaultTimeoutMs;
    const complete = Object.assign({}, normalizePreconditions(options), { timeoutMs });
    for (const level of levels) {
      if (complete[level] === undefined) {
        complete[level] = transport.defaultLevel;
      }
    }
    return complete;
  }

  function reportPage<T>(page: Page<T>): Page<T> {
    if (page.degraded === true) {
      transport.reportDegraded({ op: "list" });
    }
    return page;
  }

  async function* reportedPages(options: EntriesOptions): AsyncGenerator<Page, void> {
    for await (const page of listAllPages(transport, options)) {
      yield reportPage(page);
    }
  }

  function entries(options: EntriesOptions = {}): AsyncGenerator<Item, void> {
    const namesLevel = (options.r ?? transport.defaultLevel) !== undefined;
    return markedItems(reportedPages(options), { namesLevel });
  }

  const api: Omit<KeyValueApi, "lock"> = {
    async get<T>(key: string, options: ReadOptions = {}) {
      const call = getCall<T>(key, withDefaults(options, "r"));
      call.refusesDegraded = call.level === undefined;
      return (await batcher.send(call).catch(ignoreNotFound))?.value;
    },

    async entry<T>(key: string, options: ReadOptions = {}) {
      return batcher.send(getCall<T>(key, withDefaults(options, "r"))).catch(ignoreNotFound);
    },

    async put(key, value, options = {}) {
      return decodeWriteResult(await batcher.send(putCall(key, value, withDefaults(options, "w"))));
    },

    async delete(key, options = {}) {
      const result = await batcher.send(deleteCall(key, withDefaults(options, "w")));
      return { ...decodeWriteResult(result), existed: result.existed === true };
    },

    async touch(key, options = {}) {
      const { ttlMs, ifMatch, ifNoneMatch } = options;
      const operation = encodeOperation({ op: "touch", key, ttlMs, ifMatch, ifNoneMatch });
      const call = operationCall(operation, withDefaults(options, "w"), decodeWriteResult);
      return batcher.send(call).catch(ignoreNotFound);
    },

    async increment(key, options = {}) {
      return batcher.send(incrementCall(key, withDefaults(options, "w")));
    },

    async patch<T>(key: string, patch: unknown, options: PatchOptions = {}) {
      return batcher.send(patchCall<T>(key, patch, withDefaults(options, "w")));
    },

    update<T>(key: string, fn: Updater<T>, options: UpdateOptions = {}) {
      const write = async (value: unknown, writeOptions: PutOptions) => {
        const operation = encodeOperation({ op: "put", key, value, ...writeOptions });
        const call = operationCall(
          { ...operation, keepTtl: true },
          withDefaults(writeOptions),
          (result) => ({ ...decodeWriteResult(result), ...decodeExpiry(result.expires) }),
        );
        return batcher.send({ ...call, action: `update ${JSON.stringify(key)}` });
      };

      return runUpdate({ key, store: api, write }, fn, withDefaults(options, "w"));
    },

    deletePrefix: (prefix, options) => deletePrefix(transport, prefix, options),

    // The overloads of `KeyValue` express which options give each item its value.
    list: (async (options: ListOptions = {}) =>
      reportPage(await listPage(transport, options))) as KeyValue["list"],

    entries: entries as KeyValue["entries"],

    async batch<T>(operations: readonly BatchOperation[], options: BatchOptions = {}) {
      const encoded = operations.map(encodeOperation);
      const results = await sendBatch(transport, encoded, withDefaults(options, "r", "w"), batcher);
      return results.map((result, index) => {
        return decodeBatchResult<T>(result, operations[index]?.key ?? "");
      });
    },

    transaction: (operations, options = {}) =>
      sendTransaction(transport, operations, withDefaults(options, "w"), batcher),

    transact: (fn, options = {}) => runTransact(api, fn, withDefaults(options, "w")),

    // Only a watch with `initial` yields `synced`, which the overloads of `KeyValue` express.
    watch: ((options = {}) => watchChanges(transport, options)) as KeyValue["watch"],
  };
  return api;
}
