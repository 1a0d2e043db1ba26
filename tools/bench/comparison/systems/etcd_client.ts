// etcd has no increment, so an application reads the counter and then sends a compare-and-set.
// The `benchmark` tool cannot do that, and the `etcd3` client takes more CPU than the members do.
// This driver therefore takes only the schema from `etcd3`, and sends gRPC calls over node:http2.
import { randomInt } from "node:crypto";
import { once } from "node:events";
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { requireOnDemand } from "../../on_demand.ts";
import { deployEtcd } from "./etcd.ts";
import { type Driver, HOST, runWorkers } from "./system.ts";

/** The JIT compiler needs this for the driver. */
const WARM_UP_SECONDS = 8;

/** What etcd compares with if a key does not exist. */
const ABSENT_REVISION = 0;

/** A gRPC message follows a compression flag of one byte, and its length. */
const PREFIX_BYTES = 5;

export type Requests = Pick<ClientHttp2Session, "request">;

interface Method<Reply> {
  path: string;
  requestSerialize(request: object): Buffer;
  responseDeserialize(bytes: Buffer): Reply;
}

interface Replies {
  Range: { kvs?: { key: Buffer; value: Buffer; modRevision: unknown }[] };
  Put: object;
  DeleteRange: { deleted?: unknown };
  Txn: { succeeded?: boolean; responses?: unknown[] };
}

type KvService = { [Name in keyof Replies]: Method<Replies[Name]> };

interface ProtoLoader {
  loadSync(path: string): { "etcdserverpb.KV": KvService };
}

/** Kept between runs, because loading it generates new code, which would need a new warm-up. */
let kvService: KvService | undefined;

export const etcdWithClient: Driver = {
  name: "etcd, Node.js",
  programs: ["etcd"],
  system: async (cluster) => ({ ...(await deployEtcd(cluster)), warmUpSeconds: WARM_UP_SECONDS }),

  async run(run) {
    if (run.operation !== "increment") {
      throw new Error(`Cannot send a ${run.operation} to etcd from Node.js`);
    }

    const session = connect(`http://${HOST}:${run.port}`);
    try {
      await once(session, "connect");
      return await runWorkers(run, () =>
        increment(session, Buffer.from(`counter${randomInt(run.keyCount)}`)),
      );
    } finally {
      session.close();
    }
  },
};

/**
 * Returns the new count.
 *
 * @param others further comparisons, which must hold, and writes for the same transaction
 */
export async function increment(
  session: Requests,
  key: Buffer,
  others: { compare: object[]; success: object[] } = { compare: [], success: [] },
): Promise<number> {
  for (;;) {
    // The read needs no quorum, because the comparison fails after a stale one.
    const { kvs } = await callKv(session, "Range", { key, serializable: true });
    const modRevision = kvs?.[0]?.modRevision ?? ABSENT_REVISION;
    const count = Number(kvs?.[0]?.value.toString() ?? 0);

    const { succeeded } = await callKv(session, "Txn", {
      compare: [{ key, target: "Mod", result: "Equal", modRevision }, ...others.compare],
      success: [{ requestPut: { key, value: Buffer.from(String(count + 1)) } }, ...others.success],
    });
    if (succeeded === true) {
      return count + 1;
    }
  }
}

function loadKvService(): KvService {
  const loader = requireOnDemand("@grpc/proto-loader") as ProtoLoader;
  return loader.loadSync(requireOnDemand.resolve("etcd3/proto/rpc.proto"))["etcdserverpb.KV"];
}

export async function callKv<Name extends keyof Replies>(
  session: Requests,
  name: Name,
  request: object,
): Promise<Replies[Name]> {
  kvService ??= loadKvService();
  const method: KvService[Name] = kvService[name];
  const message = method.requestSerialize(request);
  const prefix = Buffer.alloc(PREFIX_BYTES);
  prefix.writeUInt32BE(message.length, 1);

  const stream = session.request({
    ":method": "POST",
    ":path": method.path,
    "content-type": "application/grpc",
    te: "trailers",
  });
  const chunks: Buffer[] = [];
  // The status is in the trailers, or in the headers if there is no reply.
  let lastHeaders: IncomingHttpHeaders = {};
  stream.on("response", (headers: IncomingHttpHeaders) => (lastHeaders = headers));
  stream.on("trailers", (trailers: IncomingHttpHeaders) => (lastHeaders = trailers));
  stream.on("data", (chunk: Buffer) => chunks.push(chunk));
  stream.end(Buffer.concat([prefix, message]));
  await once(stream, "close");

  if (lastHeaders["grpc-status"] !== "0") {
    throw new Error(`Cannot call ${method.path}: ${JSON.stringify(lastHeaders)}`);
  }
  return method.responseDeserialize(Buffer.concat(chunks).subarray(PREFIX_BYTES));
}
