// The arguments of every method of a client or an embedded node. Both are guarded by this table, so
// they refuse the same calls, and a new method or option does not compile without its entry.
import type { AdminApi } from "./admin/admin.ts";
import { invalidArgument, mapOperations } from "./errors.ts";
import type { KeyValue, Transaction, TransactionOperation } from "./key_value.ts";
import { checkArgument, checkOptions, type OptionTypes, type TypeName } from "./option_types.ts";
import type { BatchOptions, CallOptions } from "./options.ts";
import { alsoAsReadable, openStoppable } from "./stoppable_stream.ts";
import {
  checkOutsideTransact,
  OUTSIDE_TRANSACT,
  runInTransact,
  runOutsideTransact,
} from "./transact_scope.ts";

type Methods = Omit<KeyValue & AdminApi, "close" | typeof Symbol.asyncDispose>;

type OptionsOf<Name extends keyof Methods> =
  Required<Parameters<Methods[Name]>> extends [...unknown[], infer Options] ? Options : never;

interface Signature<Options = Record<string, unknown>> {
  /** The arguments before the options. Keys and values have their own checks and error codes. */
  required: readonly TypeName[];
  options: OptionTypes<Options>;
  /** Set if the method returns an asynchronous iterator instead of a promise. */
  isStream?: boolean;
}

const KEY = ["anything"] as const;
const KEY_AND_VALUE = ["anything", "anything"] as const;

const CALL = { timeoutMs: "a number", signal: "an AbortSignal" } as const;
const TTL = { ttlMs: "a number" } as const;
const CONDITIONS = { ifMatch: "a version or null", ifNoneMatch: "a string" } as const;
const INCREMENT = { by: "an integer", min: "an integer", max: "an integer" } as const;
const LEVELS = { r: "anything", w: "anything" } as const;
const RETRY = { onConflict: "a function" } as const;
const RANGE = { start: "a string", end: "a string", reverse: "a boolean" } as const;
const READ = { r: "anything", raw: "a boolean", ...CALL } as const;
const WRITE = { w: "anything", ...CONDITIONS, ...CALL } as const;
const SCAN = { prefix: "a string", r: "anything", ...CALL } as const;

const SIGNATURES: { [Name in keyof Methods]: Signature<OptionsOf<Name>> } = {
  get: { required: KEY, options: READ },
  entry: { required: KEY, options: READ },
  put: { required: KEY_AND_VALUE, options: { ...TTL, contentType: "a string", ...WRITE } },
  delete: { required: KEY, options: WRITE },
  touch: { required: KEY, options: { ...TTL, ...WRITE } },
  increment: { required: KEY, options: { ...INCREMENT, ...TTL, ...WRITE } },
  patch: { required: KEY_AND_VALUE, options: { ...TTL, raw: "a boolean", ...WRITE } },
  update: {
    required: [...KEY, "a function"],
    options: { ...TTL, contentType: "a string", ...LEVELS, ...READ, ...RETRY },
  },
  lock: { required: KEY, options: { ...TTL, waitMs: "a number", signal: "an AbortSignal" } },
  deletePrefix: {
    required: ["a string"],
    options: { w: "anything", onProgress: "a function", ...CALL },
  },
  list: {
    required: [],
    options: {
      ...SCAN,
      ...RANGE,
      values: "a boolean",
      raw: "a boolean",
      limit: "a number",
      cursor: "a string",
      delimiter: "a string",
      watch: "a boolean",
    },
  },
  entries: {
    required: [],
    options: { ...SCAN, ...RANGE, values: "a boolean", raw: "a boolean", limit: "a number" },
    isStream: true,
  },
  batch: { required: ["an array"], options: { ...LEVELS, ...CALL } },
  transaction: { required: ["an array"], options: { w: "anything", raw: "a boolean", ...CALL } },
  transact: { required: ["a function"], options: { w: "anything", ...CALL, ...RETRY } },
  watch: {
    required: [],
    options: {
      prefix: "a string",
      key: "a string",
      values: "a boolean",
      raw: "a boolean",
      initial: "a boolean",
      after: "a string",
      signal: "an AbortSignal",
    },
    isStream: true,
  },
  ready: { required: [], options: CALL },
  cluster: { required: [], options: CALL },
  history: { required: [], options: CALL },
  top: { required: [], options: CALL },
  readiness: { required: [], options: CALL },
  explain: { required: ["a string"], options: CALL },
  ring: { required: [], options: CALL },
  setRing: { required: ["an object"], options: CALL },
  export: { required: [], options: SCAN, isStream: true },
  import: { required: ["a sequence of lines"], options: { w: "anything", ...CALL } },
  init: { required: [], options: { expect: "a number", ...CALL } },
  join: { required: ["an array"], options: CALL },
  leave: { required: [], options: CALL },
  forget: { required: ["a string"], options: { force: "a boolean", ...CALL } },
  metrics: { required: [], options: CALL },
};

const TARGET = { op: "a string", key: "anything" } as const;

const OPERATION_FIELDS: { [Each in TransactionOperation as Each["op"]]: OptionTypes<Each> } = {
  get: TARGET,
  check: { ...TARGET, ...CONDITIONS },
  put: { ...TARGET, value: "anything", contentType: "a string", ...TTL, ...CONDITIONS },
  delete: { ...TARGET, ...CONDITIONS },
  touch: { ...TARGET, ...TTL, ...CONDITIONS },
  increment: { ...TARGET, ...INCREMENT, ...TTL, ...CONDITIONS },
  patch: { ...TARGET, value: "anything", ...TTL, ...CONDITIONS },
};

/**
 * Makes each method of an object or a prototype check its call first. One with an unknown option,
 * with an argument of the wrong type, or from the function of the same object's `transact()`, then
 * rejects with `invalid-argument`. A stream can be left while it waits.
 */
export function guardMethods(
  target: Methods,
  { isPrototype = false }: { isPrototype?: boolean } = {},
): void {
  for (const [name, signature] of Object.entries<Signature>(SIGNATURES)) {
    const method = target[name as keyof Methods] as (...args: unknown[]) => unknown;

    function guarded(this: object, ...args: unknown[]): unknown {
      // The methods of a client also work without their `this`.
      const store = isPrototype ? this : target;
      try {
        checkOutsideTransact(store, name);
        checkCall(name, signature, args);
      } catch (error) {
        return signature.isStream === true ? failingStream(error) : fail(error);
      }

      if (signature.isStream === true) {
        const [options] = args as [CallOptions | undefined];
        const open = (signal: AbortSignal) =>
          method.call(this, { ...options, signal }) as AsyncGenerator<unknown, void>;
        const stream = openStoppable(open, options?.signal);
        // Only a watch can wait without a limit.
        return name === "watch" ? alsoAsReadable(stream) : stream;
      }
      if (name === "transact") {
        const [fn] = args as Parameters<Methods["transact"]>;
        args[0] = (tx: Transaction) => runInTransact(store, () => fn(tx));
      }
      return method.apply(this, args);
    }
    Object.assign(target, { [name]: guarded });
  }
  Object.assign(target, { [OUTSIDE_TRANSACT]: runOutsideTransact });
}

/** Also removes a consistency level that the method does not need from `args`. */
function checkCall(name: string, { required, options }: Signature, args: unknown[]): void {
  const owner = `${name}()`;
  required.forEach((type, index) => checkArgument(`argument of ${owner}`, args[index], type));

  if (args.findLastIndex((argument) => argument !== undefined) > required.length) {
    throw invalidArgument(
      `${owner} takes at most ${required.length + 1} arguments, but got ${args.length}`,
    );
  }

  // One object with both levels may serve reads and writes. The wrong level alone is a slip.
  const given = args[required.length] as BatchOptions | null | undefined;
  if (given?.r !== undefined && given.w !== undefined && !("r" in options && "w" in options)) {
    args[required.length] = { ...given, ["r" in options ? "w" : "r"]: undefined };
  }
  checkOptions(owner, args[required.length], options);

  if (name === "batch") {
    (args[0] as TransactionOperation[]).forEach(checkOperationFields);
  } else if (name === "transaction") {
    mapOperations(args[0] as TransactionOperation[], checkOperationFields);
  }
}

/** @throws {DndError} `invalid-argument` if a field is unknown, or has the wrong type */
export function checkOperationFields(operation: TransactionOperation): void {
  checkArgument("operation", operation, "an object");
  // An unknown operation is left to the node.
  if (Object.hasOwn(OPERATION_FIELDS, operation.op)) {
    checkOptions(`the operation ${operation.op}`, operation, OPERATION_FIELDS[operation.op]);
  }
}

async function fail(error: unknown): Promise<never> {
  throw error;
}

async function* failingStream(error: unknown): AsyncGenerator<never> {
  yield await fail(error);
}
