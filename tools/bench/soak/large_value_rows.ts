// Requests that make a node load many different large values at once.
import { Redis } from "ioredis";
import { openClients } from "./raw_sockets.ts";
import { batchRequest, MEGABYTE_VALUE, putLargeValues, statusOf, WRITE_TOKEN } from "./requests.ts";
import { hold, type Row, tally } from "./row.ts";

const CLIENT_COUNT = 8;
const REDIS_PREFIX = "redis/0/";

function keysOf(prefix: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

function batches(op: string, query: string, count: number, nodeCount: number): Row {
  return {
    description: `8 batches (${op}, ${query}) of ${count} values of 1 MB, then after small ones`,
    nodeCount,
    async run({ node, expect }) {
      await putLargeValues(node, count);

      for (const smallCount of [0, 300]) {
        const keys = [...keysOf("absent/", smallCount), ...keysOf("large/", count)];
        const batch = batchRequest(keys.map((key) => ({ op, key })));
        const statuses = await Promise.all(
          Array.from({ length: CLIENT_COUNT }, () => statusOf(node, `/batch?${query}`, batch)),
        );
        const areAnswered = statuses.every((status) => status !== "failed" && status < 500);
        expect(areAnswered, `responses: ${tally(statuses)}`);
      }
    },
  };
}

export const LARGE_VALUE_ROWS: Record<string, Row> = {
  "large-gets": batches("get", "r=one", 500, 1),
  "large-quorum-gets": batches("get", "r=quorum", 150, 3),
  "large-updates": batches("touch", "w=quorum", 150, 1),

  "large-redis-gets": {
    description: "8 Redis clients that read 200 values of 1 MB by MGET, MULTI and a pipeline",
    async run(context) {
      const { node } = context;
      const keys = keysOf("", 200);
      await putLargeValues(node, keys.length, REDIS_PREFIX);

      const gets = keys.map((key) => `GET ${key}`);
      const commands = [`AUTH ${WRITE_TOKEN}`, `MGET ${keys.join(" ")}`, "MULTI", ...gets, "EXEC"];
      const send = [[...commands, ...gets, ""].join("\r\n")];
      await openClients(context, { count: CLIENT_COUNT, send, reads: true, port: node.redisPort });
      await hold(context);
    },
  },

  "large-redis-updates": {
    description: "60 Redis clients that each set 10 values of 1 MB with NX, on three nodes",
    nodeCount: 3,
    async run({ node, expect }) {
      const options = { port: node.redisPort, password: WRITE_TOKEN, enableReadyCheck: false };
      const setValues = async (prefix: string) => {
        const redis = new Redis(options);
        const replies: string[] = [];
        for (const key of keysOf(`${prefix}/`, 10)) {
          const reply = redis.set(key, MEGABYTE_VALUE, "NX");
          replies.push(await reply.then(String, (error: Error) => error.message.slice(0, 24)));
        }
        redis.disconnect();
        return replies;
      };

      const replies = (await Promise.all(keysOf("client", 60).map(setValues))).flat();
      const okCount = replies.filter((reply) => reply === "OK").length;
      const isCertain = replies.every((reply) => !reply.startsWith("ERR"));
      expect(isCertain && okCount > replies.length / 2, `replies: ${tally(replies)}`);
    },
  },
};
