import {
  type BatchOperation,
  type BatchOptions,
  type EntriesOptions,
  hasCode,
  type KeyValue,
  type PatchOptions,
  type PutOptions,
  type ReadOptions,
  type UpdateOptions,
  type Updater,
} from "@dnd/api";
import { acquireLock, runUpdate } from "@dnd/locking";
import { AutoBatcher } from "./auto_batcher.ts";
import { encodeOperation, sendBatch } from "./batch.ts";
import { needsSeveralReplicas } from "./consistency.ts";
import { decodeBatchResult, decodeExpiry, decodeWriteResult } from "./decode.ts";
import {
  batchCall,
  deleteCall,
  getCall,
  incrementCall,
  type KeyCall,
  operationCall,
  patchCall,
  putCall,
} from "./key_call.ts";
import { deletePrefix, listAllPages, listPage } from "./list.ts";
import type { Transport } from "./transport.ts";
import { watchChanges } from "./watch.ts";

type KeyValueApi = Omit<KeyValue, "ready" | "close" | typeof Symbol.asyncDispose>;

/** Implements {@linkcode KeyValue} over HTTP, except for its lifecycle methods. */
export function createKeyValueApi(
  transport: Transport,
  { autoBatch }: { autoBatch: boolean },
): KeyValueApi {
  // Explicit batches have windows of their own, so that a bulk load does not hold up single calls.
  const forBatches = new AutoBatcher(transport, { autoBatch: false, isBounded: true });
  // Locks use a batcher without a window, so that a renewal never waits behind other calls until
  // the lock has expired.
  const forLocks = createMethods(
    transport,
    new AutoBatcher(transport, { autoBatch, isBounded: false }),
    forBatches,
  );

  return {
    ...createMethods(
      transport,
      new AutoBatcher(transport, { autoBatch, isBounded: true }),
      forBatches,
    ),
    lock: (key, options) => {
      const { closing, defaultTimeoutMs: timeoutMs } = transport;
      return acquireLock({ key, store: forLocks, closing, timeoutMs }, options);
    },
  };
}

function createMethods(
  transport: Transport,
  batcher: AutoBatcher,
  forBatches: AutoBatcher,
): Omit<KeyValueApi, "lock"> {
  function send<T>(call: KeyCall<T>): Promise<T> {
    // Only the coordinator of a write at `w=one` is sure to see it, so such calls stay at the home.
    if (needsSeveralReplicas(call.level)) {
      call.request.partition = transport.nodes.route(call.key);
    }
    return batcher.send(call);
  }

  /** @param levels those that the call takes. A node refuses the other. */
  function withDefaults<Options extends BatchOptions>(options: Options, ...levels: ("r" | "w")[]) {
    // A spread with an added property would give each call a hidden class of its own in V8.
    const timeoutMs = options.timeoutMs ?? transport.defaultTimeoutMs;
    const complete = Object.assign({}, options, { timeoutMs });
    for (const level of levels) {
      if (complete[level] === undefined) {
        complete[level] = transport.defaultLevel;
      }
    }
    return complete;
  }

  const api: Omit<KeyValueApi, "lock"> = {
    async get<T>(key: string, options?: ReadOptions) {
      return (await api.entry<T>(key, options))?.value;
    },

    async entry<T>(key: string, options: ReadOptions = {}) {
      return send(getCall<T>(key, withDefaults(options, "r"))).catch(ignoreNotFound);
    },

    async put(key, value, options = {}) {
      return decodeWriteResult(await send(putCall(key, value, withDefaults(options, "w"))));
    },

    async delete(key, options = {}) {
      const result = await send(deleteCall(key, withDefaults(options, "w")));
      return { ...decodeWriteResult(result), existed: result.existed === true };
    },

    async touch(key, options = {}) {
      const operation = encodeOperation({ op: "touch", key, ttlMs: options.ttlMs });
      const call = operationCall(operation, withDefaults(options, "w"), decodeWriteResult);
      return send(call).catch(ignoreNotFound);
    },

    async increment(key, options = {}) {
      return send(incrementCall(key, withDefaults(options, "w")));
    },

    async patch<T>(key: string, patch: unknown, options: PatchOptions = {}) {
      return send(patchCall<T>(key, patch, withDefaults(options, "w")));
    },

    update<T>(key: string, fn: Updater<T>, options: UpdateOptions = {}) {
      const write = async (value: unknown, writeOptions: PutOptions) => {
        const operation = encodeOperation({ op: "put", key, value, ...writeOptions });
        return send(
          operationCall({ ...operation, keepTtl: true }, withDefaults(writeOptions), (result) => {
            return { ...decodeWriteResult(result), ...decodeExpiry(result.expires) };
          }),
        );
      };

      return runUpdate({ key, store: api, write }, fn, withDefaults(options, "w"));
    },

    deletePrefix: (prefix, options) => deletePrefix(transport, prefix, options),

    list: (options = {}) => listPage(transport, options),

    async *entries<T>(options: EntriesOptions = {}) {
      for await (const page of listAllPages<T>(transport, options)) {
        yield* page.items;
      }
    },

    async batch<T>(operations: readonly BatchOperation[], options?: BatchOptions) {
      const results = await sendBatch(
        transport,
        operations.map(encodeOperation),
        options,
        (pending, limits) => forBatches.send(batchCall(pending, withDefaults(limits, "r", "w"))),
      );
      return results.map((result, index) => {
        return decodeBatchResult<T>(result, operations[index]?.key ?? "");
      });
    },

    watch: (options = {}) => watchChanges(transport, options),
  };
  return api;
}

function ignoreNotFound(error: unknown): undefined {
  if (!hasCode(error, "not-found")) {
    throw error;
  }
  return undefined;
}
