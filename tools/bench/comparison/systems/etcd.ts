// Three etcd members with the default options, which fsync the Raft log before each commit.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { eventually } from "@dnd/harness";
import { loadClient } from "../../clients.ts";
import { HttpConnection, postJson } from "./http_connection.ts";
import {
  type Connection,
  type Driver,
  freePorts,
  installedVersion,
  type KeyValuePair,
  NODE_COUNT,
  REQUEST_TIMEOUT_MS,
  roundRobin,
  type System,
} from "./system.ts";

/** The compiler does not copy the schema to `dist`. */
const PROTO_URL = new URL("../../../comparison/systems/etcd.proto", import.meta.url);

/** Every write goes through Raft. A serializable read is answered by one member. */
const LEVELS: Driver["levels"] = { get: ["quorum", "one"], put: ["quorum"], increment: [] };

interface RangeResponse<Bytes> {
  kvs?: { value: Bytes }[];
}

type KvService = Record<
  "Range" | "Put",
  Record<"path" | "requestSerialize" | "responseDeserialize", unknown>
>;

interface GrpcClient {
  makeUnaryRequest(...args: [...unknown[], (error: Error | null, response?: object) => void]): void;
  close(): void;
}

const { Client, credentials } = loadClient<{
  Client: new (address: string, credentials: object, options: object) => GrpcClient;
  credentials: { createInsecure(): object };
}>("@grpc/grpc-js");
const { loadSync } = loadClient<{ loadSync: (path: string) => Record<string, unknown> }>(
  "@grpc/proto-loader",
);

export const etcd: System = {
  name: "etcd",
  hasJit: false,
  version: () => installedVersion("etcd"),

  async start(cluster) {
    const allAddresses = (await freePorts(2 * NODE_COUNT)).map((port) => `127.0.0.1:${port}`);
    const addresses = allAddresses.slice(0, NODE_COUNT);
    const peerUrls = allAddresses.slice(NODE_COUNT).map((address) => `http://${address}`);
    const initialCluster = peerUrls.map((url, index) => `member${index}=${url}`).join(",");

    const pids = peerUrls.map((peerUrl, index) =>
      cluster.spawnServer("etcd", [
        `--name=member${index}`,
        `--data-dir=${join(cluster.directory, `${index}`)}`,
        `--listen-client-urls=http://${addresses[index]}`,
        `--advertise-client-urls=http://${addresses[index]}`,
        `--listen-peer-urls=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
        `--initial-cluster=${initialCluster}`,
        "--logger=zap",
        "--log-level=error",
      ]),
    );
    for (const address of addresses) {
      await eventually(() => postJson(address, "/v3/kv/range", { key: toBase64("probe") }));
    }

    const service = loadSync(fileURLToPath(PROTO_URL))["etcdserverpb.KV"] as KvService;
    return {
      pids,
      load: (records) => load(roundRobin(addresses, 0), records),
      drivers: [
        {
          name: "etcd (JSON)",
          levels: LEVELS,
          connect: (worker) => connectToGateway(roundRobin(addresses, worker)),
        },
        {
          name: "etcd (gRPC)",
          levels: LEVELS,
          connect: (worker) => connectOverGrpc(roundRobin(addresses, worker), service),
        },
      ],
    };
  },
};

async function load(address: string, records: KeyValuePair[]): Promise<void> {
  const success = records.map(([key, value]) => ({ requestPut: encodePut(key, value) }));
  await postJson(address, "/v3/kv/txn", { success });
}

function connectToGateway(address: string): Connection {
  const http = new HttpConnection(address);
  return {
    async get(key, level) {
      const request = JSON.stringify({ key: toBase64(key), serializable: level === "one" });
      const body = await http.send("POST", "/v3/kv/range", request);
      return Buffer.byteLength(valueOf(JSON.parse(body) as RangeResponse<string>), "base64");
    },
    put: (key, value) => http.send("POST", "/v3/kv/put", JSON.stringify(encodePut(key, value))),
    close: () => http.close(),
  };
}

/** Clients of the same address share one HTTP/2 connection, as is usual with gRPC. */
function connectOverGrpc(address: string, service: KvService): Connection {
  const client = new Client(address, credentials.createInsecure(), {
    // These features cost the load generator CPU time, or could route it away from loopback.
    "grpc.enable_channelz": 0,
    "grpc.enable_retries": 0,
    "grpc.enable_http_proxy": 0,
  });

  function call(method: keyof KvService, request: object): Promise<object> {
    const { path, requestSerialize, responseDeserialize } = service[method];
    const options = { deadline: Date.now() + REQUEST_TIMEOUT_MS };

    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        options,
        (error, response = {}) => (error ? reject(error) : resolve(response)),
      );
    });
  }

  return {
    async get(key, level) {
      const request = { key: Buffer.from(key), serializable: level === "one" };
      return valueOf<Buffer>(await call("Range", request)).length;
    },
    put: (key, value) => call("Put", { key: Buffer.from(key), value: Buffer.from(value) }),
    close: () => client.close(),
  };
}

function valueOf<Bytes>({ kvs }: RangeResponse<Bytes>): Bytes {
  const value = kvs?.[0]?.value;
  if (value === undefined) {
    throw new Error("Key not found");
  }
  return value;
}

function encodePut(key: string, value: string): { key: string; value: string } {
  return { key: toBase64(key), value: toBase64(value) };
}

function toBase64(text: string): string {
  return Buffer.from(text).toString("base64");
}
