// The workloads, and the drivers that are compared on each.
import { dndWithClient, dndWithRedisPort, dndWithWrk, standaloneDnd } from "./systems/dnd.ts";
import { etcd } from "./systems/etcd.ts";
import { etcdWithClient } from "./systems/etcd_client.ts";
import { koa } from "./systems/koa.ts";
import { pipelinedRedis, redis, standaloneRedis } from "./systems/redis.ts";
import { type Driver, KEY_COUNT, type Workload } from "./systems/system.ts";

export interface Case {
  /** Selects the case on the command line. */
  name: string;
  title: string;
  workload: Workload;
  drivers: Driver[];
}

const QUORUM = { level: "quorum", concurrency: 64, keyCount: KEY_COUNT } as const;
const SINGLE_CLIENT = { ...QUORUM, concurrency: 1 };
const PLAIN = { ...QUORUM, level: "one" } as const;

export const CASES = [
  {
    name: "put",
    title: "Quorum PUT",
    workload: { ...QUORUM, operation: "put" },
    drivers: [dndWithClient, dndWithWrk, etcd],
  },
  {
    name: "get",
    title: "Quorum GET",
    workload: { ...QUORUM, operation: "get" },
    drivers: [dndWithClient, dndWithWrk, etcd],
  },
  {
    name: "slow-get",
    title: "Quorum GET, one slow replica",
    workload: { ...QUORUM, operation: "get", hasSlowReplica: true },
    drivers: [dndWithWrk],
  },
  {
    name: "mixed",
    title: "Quorum PUT and GET, half each",
    workload: { ...QUORUM, operation: "mixed" },
    drivers: [dndWithClient, dndWithWrk],
  },
  {
    name: "single-put",
    title: "Quorum PUT, one at a time",
    workload: { ...SINGLE_CLIENT, operation: "put" },
    drivers: [dndWithClient, dndWithWrk, etcd],
  },
  {
    name: "single-get",
    title: "Quorum GET, one at a time",
    workload: { ...SINGLE_CLIENT, operation: "get" },
    drivers: [dndWithClient, dndWithWrk, etcd],
  },
  {
    name: "plain-put",
    title: "Plain PUT",
    workload: { ...PLAIN, operation: "put" },
    drivers: [dndWithClient, dndWithWrk, pipelinedRedis, redis],
  },
  {
    name: "plain-get",
    title: "Plain GET",
    workload: { ...PLAIN, operation: "get" },
    drivers: [dndWithClient, dndWithWrk, koa, pipelinedRedis, redis],
  },
  {
    name: "hot-increment",
    title: "Quorum increment, one key",
    workload: { ...QUORUM, operation: "increment", keyCount: 1 },
    drivers: [dndWithWrk],
  },
  {
    name: "increment",
    title: "Quorum increment, distinct keys",
    workload: { ...QUORUM, operation: "increment" },
    drivers: [dndWithClient, dndWithWrk, etcdWithClient],
  },
  {
    name: "redis-set",
    title: "Redis SET, one node",
    workload: { ...QUORUM, operation: "put" },
    drivers: [standaloneDnd, standaloneRedis],
  },
  {
    name: "redis-get",
    title: "Redis GET, one node",
    workload: { ...QUORUM, operation: "get" },
    drivers: [standaloneDnd, standaloneRedis],
  },
  {
    name: "redis-quorum-set",
    title: "Redis SET, quorum",
    workload: { ...QUORUM, operation: "put" },
    drivers: [dndWithRedisPort, etcd],
  },
  {
    name: "redis-quorum-get",
    title: "Redis GET, quorum",
    workload: { ...QUORUM, operation: "get" },
    drivers: [dndWithRedisPort, etcd],
  },
] as const satisfies Case[];
