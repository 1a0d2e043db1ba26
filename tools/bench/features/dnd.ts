// The interfaces of dnd, at the default level: the client, an embedded node, HTTP and the command
// line.
import { execFile } from "node:child_process";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import process from "node:process";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";
import type { AdminApi, KeyValue, ListOptions } from "@dnd/api";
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

const JSON_TYPE = "application/json";
const HOUR_MS = 3_600_000;

type Runs = Interface["runs"];

/** The fields of a page that the client and HTTP have in common. */
type ListPage = (
  options: ListOptions,
) => Promise<{ items: unknown[]; prefixes?: string[]; cursor?: string }>;

export async function storeIn(dnd: KeyValue, entries: Entries): Promise<void> {
  for (const chunk of chunksOf(entries, PAGE_SIZE)) {
    const puts = chunk.map(([key, value]) => ({
      op: "put" as const,
      key,
      value,
      contentType: JSON_TYPE,
    }));
    const failure = (await dnd.batch(puts, { w: "all" })).find(({ error }) => error !== undefined);
    if (failure !== undefined) {
      throw new Error(`Cannot store the keys: ${failure.error?.detail}`);
    }
  }
}

function listRuns(listPage: ListPage): Runs {
  const countAll = async (options: ListOptions) => {
    let count = 0;
    let cursor: string | undefined;
    do {
      const page = await listPage({ ...options, limit: PAGE_SIZE, ...(cursor && { cursor }) });
      count += page.items.length + (page.prefixes?.length ?? 0);
      cursor = page.cursor;
    } while (cursor !== undefined);
    return count;
  };
  const countPage = async (options: ListOptions) => (await listPage(options)).items.length;

  return {
    list: ({ prefix }) => countAll({ prefix }),
    "list-values": ({ prefix }) => countAll({ prefix, values: true }),
    "list-folder": ({ prefix }) => countPage({ prefix: folderOf(prefix, 7) }),
    "list-folders": ({ prefix }) => countAll({ prefix, delimiter: "/" }),
    "list-first": ({ prefix }) => countPage({ prefix, limit: LAST_COUNT }),
    "list-last": ({ prefix }) => countPage({ prefix, limit: LAST_COUNT, reverse: true }),
  };
}

function importLines({ keys, value }: Case): string[] {
  return keys.map((key) => JSON.stringify({ key, value, contentType: JSON_TYPE }));
}

function creationOf(key: string, value: string) {
  return { op: "put", key, value, contentType: JSON_TYPE, ifNoneMatch: "*" } as const;
}

/** The runs whose callers are spread over clients, each of which prefers another node. */
export function spreadRuns(clients: readonly KeyValue[]): Runs {
  return counterRuns(async ({ key, value, counter, caller }) => {
    const client = clients[caller % clients.length] as KeyValue;
    const [, increment] = await client.transaction<number>([
      creationOf(key, value),
      { op: "increment", key: counter },
    ]);
    return Number(increment?.value);
  });
}

/** The runs of the client, or of an embedded node. */
export function libraryRuns(dnd: KeyValue & AdminApi): Runs {
  const asJson = { contentType: JSON_TYPE };
  return {
    ...listRuns((options) => dnd.list(options)),
    ...createRuns({
      create: (key, value) => dnd.put(key, value, { ...asJson, ifNoneMatch: "*" }),
      createAll: (keys, value) => dnd.transaction(keys.map((key) => creationOf(key, value))),
    }),
    get: ({ prefix }) => dnd.get(singleKey(prefix)),
    put: ({ prefix, value }) => dnd.put(singleKey(prefix), value, asJson),
    "put-if": ({ prefix, value }) => dnd.put(singleKey(prefix), value, { ...asJson, ifMatch: "*" }),
    delete: ({ prefix }) => dnd.delete(singleKey(prefix)),
    touch: ({ prefix }) => dnd.touch(singleKey(prefix), { ttlMs: HOUR_MS }),
    increment: repeated(({ prefix }) => dnd.increment(singleKey(prefix))),
    patch: ({ prefix }) => dnd.patch(singleKey(prefix), { field7: Math.random() }),
    update: ({ prefix }) =>
      dnd.update<object>(singleKey(prefix), (document) => ({ ...document, field7: Math.random() })),
    lock: repeated(async ({ prefix }) => (await dnd.lock(singleKey(prefix))).release()),
    "batch-get": async ({ keys }) =>
      (await dnd.batch(keys.map((key) => ({ op: "get", key })))).filter(({ item }) => item).length,
    "batch-put": ({ keys, value }) =>
      dnd.batch(keys.map((key) => ({ op: "put", key, value, ...asJson }))),
    "transaction-get": async ({ keys }) =>
      (await dnd.transaction(keys.map((key) => ({ op: "get", key })))).filter(({ item }) => item)
        .length,
    "delete-prefix": ({ prefix }) => dnd.deletePrefix(prefix),
    import: (data) => dnd.import(importLines(data)),
    export: ({ prefix }) => countUntil(dnd.export({ prefix }), () => false),
    "watch-initial": ({ prefix }) =>
      countUntil(
        dnd.watch({ prefix, values: true, initial: true }),
        ({ type }) => type === "synced",
      ),
    "watch-change": {
      async prepare({ prefix, value }) {
        const changes = dnd.watch({ prefix, values: true, initial: true });
        await changes.next();
        return {
          run: () => Promise.all([changes.next(), dnd.put(singleKey(prefix), value, asJson)]),
          close: () => changes.return(),
        };
      },
    },
  };
}

async function countUntil<T>(
  items: AsyncIterable<T>,
  isEnd: (item: T) => boolean,
): Promise<number> {
  let count = 0;
  for await (const item of items) {
    if (isEnd(item)) {
      break;
    }
    count++;
  }
  return count;
}

/** The runs of plain requests, whose responses are parsed as a program would. */
export function httpRuns(url: string): Runs {
  const open = async (line: string, body?: string, headers = {}) => {
    const [method, path] = line.split(" ");
    const sent = request(`${url}${path}`, { method, headers }).end(body);
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    if ((response.statusCode ?? 0) >= 300) {
      throw new Error(`${line} has failed: ${await text(response)}`);
    }
    return response;
  };
  const send = async <T>(line: string, body?: string, headers = {}) => {
    const response = await open(line, body, headers);
    const content = await text(response);
    const isJson = response.headers["content-type"]?.startsWith(JSON_TYPE) === true;
    return (isJson ? JSON.parse(content) : content) as T;
  };
  const batch = (operations: object[], path = "/batch") =>
    send<{ results: { status: number }[] }>(`POST ${path}`, JSON.stringify({ ops: operations }));
  const countFound = async (keys: string[], path: string) => {
    const { results } = await batch(
      keys.map((key) => ({ op: "get", key })),
      path,
    );
    return results.filter(({ status }) => status === 200).length;
  };
  const linesOf = async (line: string) => createInterface({ input: await open(line) });

  return {
    ...listRuns((options) => send(`GET /kv?${String(new URLSearchParams(options as never))}`)),
    ...createRuns({
      create: (key, value) => send(`PUT /kv/${key}`, value, { "if-none-match": "*" }),
      createAll: (keys, value) =>
        batch(
          keys.map((key) => ({ op: "put", key, value, ifNoneMatch: "*" })),
          "/transaction",
        ),
    }),
    get: ({ prefix }) => send(`GET /kv/${singleKey(prefix)}`),
    put: ({ prefix, value }) => send(`PUT /kv/${singleKey(prefix)}`, value),
    "put-if": ({ prefix, value }) =>
      send(`PUT /kv/${singleKey(prefix)}`, value, { "if-match": "*" }),
    delete: ({ prefix }) => send(`DELETE /kv/${singleKey(prefix)}`),
    touch: ({ prefix }) => batch([{ op: "touch", key: singleKey(prefix), ttl: "1h" }]),
    increment: repeated(({ prefix }) => send(`POST /increment/${singleKey(prefix)}`)),
    patch: ({ prefix }) => send(`PATCH /kv/${singleKey(prefix)}`, `{"field7":${Math.random()}}`),
    "batch-get": ({ keys }) => countFound(keys, "/batch"),
    "transaction-get": ({ keys }) => countFound(keys, "/transaction"),
    "batch-put": ({ keys, value }) => batch(keys.map((key) => ({ op: "put", key, value }))),
    "delete-prefix": async ({ prefix }) =>
      (await send<{ deleted: number }>(`DELETE /kv?prefix=${prefix}`)).deleted,
    import: (data) => send("POST /import", importLines(data).join("\n")),
    // The first and the last line of an export are no entries.
    export: async ({ prefix }) =>
      (await countUntil(await linesOf(`GET /export?prefix=${prefix}`), () => false)) - 2,
    "watch-initial": async ({ prefix }) => {
      const response = await open(`GET /watch?prefix=${prefix}&values=true&initial=true`);
      let count = 0;
      await countUntil(createInterface({ input: response }), (line) => {
        count += Number(line === "event: put");
        return line === "event: synced";
      });
      response.on("error", () => {}).destroy();
      return count;
    },
  };
}

/** Runs Node.js with arguments, and returns the lines that it prints. */
export async function runNode(args: readonly string[], input = ""): Promise<string[]> {
  const running = promisify(execFile)(process.execPath, args, { maxBuffer: Infinity });
  running.child.stdin?.end(input);
  return (await running).stdout.split("\n").slice(0, -1);
}

export function commandRuns(bin: string, url: string): Runs {
  const dnd = (command: string, args: string[], input?: string) =>
    runNode([bin, command, "--url", url, ...args], input);
  return {
    get: ({ prefix }) => dnd("get", [singleKey(prefix)]),
    put: ({ prefix, value }) => dnd("put", [singleKey(prefix), value]),
    delete: ({ prefix }) => dnd("del", [singleKey(prefix)]),
    touch: ({ prefix }) => dnd("touch", [singleKey(prefix), "--ttl", "1h"]),
    increment: repeated(({ prefix }) => dnd("incr", [singleKey(prefix)])),
    patch: ({ prefix }) => dnd("patch", [singleKey(prefix), `{"field7":${Math.random()}}`]),
    lock: repeated(({ prefix }) => dnd("lock", [singleKey(prefix), "--", "true"])),
    list: async ({ prefix }) => (await dnd("ls", [prefix])).length,
    "list-values": async ({ prefix }) => (await dnd("ls", [prefix, "--values"])).length,
    export: async ({ prefix }) => (await dnd("export", ["--prefix", prefix])).length - 2,
    import: (data) => dnd("import", [], importLines(data).join("\n")),
    "delete-prefix": async ({ prefix }) => {
      const lines = await dnd("del", [prefix, "--prefix", "--json"]);
      return (JSON.parse(lines.join("")) as { deleted: number }).deleted;
    },
  };
}
