// Uses nodes in several ways, and prints the names of those that are not garbage collected after
// they have closed. The process must then exit by itself.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import https from "node:https";
import { join } from "node:path";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { GENEROUS_TIMEOUT } from "../_test_utils.ts";
import { httpAddressOf, sendRequest, testdataPath } from "../http/_test_utils.ts";
import type { NodeOptions } from "../options.ts";
import { createNode } from "./create_node.ts";

const MAX_COLLECTIONS = 30;
const COLLECTION_INTERVAL_MS = 100;

const [directory = ""] = process.argv.slice(2);
const references = new Map<string, WeakRef<object>>();

async function start(name: string, options: NodeOptions) {
  // Nearly every component holds the logger, so it is collected only if all of them are.
  const discard = () => {};
  const logger = { trace: discard, debug: discard, info: discard, warn: discard, error: discard };
  references.set(name, new WeakRef(logger));
  return createNode({ ephemeral: options.dataDir === undefined, ...options, logger });
}

async function useHttp(): Promise<void> {
  const unused = await start("unused", { serverPort: 0 });
  await unused.close();

  const node = await start("http", { serverPort: 0, webPort: 0 });
  const address = httpAddressOf(node);
  await sendRequest(address, "PUT /kv/a?ttl=1h", { body: "1" });
  for (const path of ["/kv/a?timeout=1m", "/kv", "/export", "/metrics", "/health/ready"]) {
    await sendRequest(address, `GET ${path}`);
  }

  const takenPort = Number(new URL(`http://${address}`).port);
  await assert.rejects(start("web port in use", { serverPort: 0, webPort: takenPort }));
  await assert.rejects(start("peer port in use", { serverPort: 0, port: takenPort }));
  await node.close();
}

async function useHttps(): Promise<void> {
  const [tlsCert, tlsKey] = [testdataPath("cert.pem"), testdataPath("key.pem")];
  const tlsClientCa = testdataPath("ca.pem");
  const node = await start("https", { serverPort: 0, tlsCert, tlsKey, tlsClientCa });

  const [cert, key, ca] = await Promise.all(
    [tlsCert, tlsKey, tlsClientCa].map((path) => readFile(path)),
  );
  const watch = https.get(`https://${node.httpAddress}/watch`, { cert, key, ca });
  await once(watch, "response");
  await node.reload();
  await node.close();
}

async function useCluster(): Promise<void> {
  const keyFile = join(directory, "keys");
  await writeFile(keyFile, randomBytes(32).toString("base64"));
  const options = { keyFile, profile: "local" } as const;
  const seed = await start("seed", { ...options, dataDir: join(directory, "seed") });
  const joiner = await start("joiner", {
    ...options,
    dataDir: join(directory, "joiner"),
    seeds: [seed.gossipAddress],
  });
  await joiner.ready(GENEROUS_TIMEOUT);

  const changes = joiner.watch({ after: (await joiner.list({ watch: true })).watchCursor });
  await seed.put("a", 1, { w: "quorum", ...GENEROUS_TIMEOUT });
  await joiner.increment("a", { w: "quorum", ...GENEROUS_TIMEOUT });
  await changes.next();
  await joiner.close();
  await seed.close();

  const lonely = await start("lonely", { ...options, seeds: [seed.gossipAddress] });
  const refused = assert.rejects(lonely.ready(GENEROUS_TIMEOUT), { code: "closed" });
  await lonely.close();
  await refused;
}

await useHttp();
await useHttps();
await useCluster();

const survivors = () => [...references.keys()].filter((name) => references.get(name)?.deref());
for (let count = 0; count < MAX_COLLECTIONS && survivors().length > 0; count++) {
  await setTimeout(COLLECTION_INTERVAL_MS);
  gc?.();
}
console.log(JSON.stringify(survivors()));
