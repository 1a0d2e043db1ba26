// The commands that set up a connection, and those with which a client learns about the server.
import { countedPartitions } from "../cluster/commands.ts";
import { compileGlob } from "../glob.ts";
import type { Host } from "../host.ts";
import { DATABASE_COUNT, databasePrefixesOf } from "../keys.ts";
import {
  OK,
  type ProtocolVersion,
  type Reply,
  RefusalError,
  ReplyError,
  toText,
} from "../reply.ts";
import { arityError, quote, syntaxError, toInteger, toKeyword } from "./arguments.ts";
import { type ClientState, type Command, type Plan, replyWith } from "./command.ts";

/**
 * The Redis version that the server reports, and whose replies and error texts it follows. Clients
 * decide by this version which commands to use.
 */
const REDIS_VERSION = "7.2.0";

/** Names are limited because a connection keeps its name without charging the memory budget. */
const MAX_NAME_BYTES = 1024;
const MAX_PARAMETER_BYTES = 64;
const MAX_CONFIG_PATTERNS = 64;

/**
 * Checks the credentials of AUTH or HELLO. dnd has no user accounts, so a server that requires a
 * password ignores the user name. Any other server accepts only `default`, as Redis does.
 */
function authenticate(client: ClientState, user: string, argument: Buffer): void {
  const password = toText(argument);
  const isOpen = client.host.authenticate(undefined) !== undefined;
  if (isOpen ? user !== "default" : client.host.authenticate(password) === undefined) {
    throw new ReplyError("WRONGPASS invalid username-password pair or user is disabled.");
  }
  client.password = isOpen ? undefined : password;
}

function toName(argument: Buffer, subject: string): string | undefined {
  if (argument.length > MAX_NAME_BYTES) {
    throw new RefusalError(
      "argument",
      `ERR ${subject} cannot be longer than ${MAX_NAME_BYTES} bytes.`,
    );
  }

  const name = toText(argument);
  if (/[^!-~]/.test(name)) {
    throw new ReplyError(`ERR ${subject} cannot contain spaces, newlines or special characters.`);
  }
  return name === "" ? undefined : name;
}

function modeOf({ clusterState }: Host): "standalone" | "cluster" {
  return clusterState === undefined ? "standalone" : "cluster";
}

function toProtocol(argument: Buffer): ProtocolVersion {
  const version = Number(toInteger(argument, "Protocol version is not an integer or out of range"));

  if (version !== 2 && version !== 3) {
    throw new ReplyError("NOPROTO unsupported protocol version");
  }
  return version;
}

function hello([version, ...options]: readonly Buffer[], client: ClientState): Reply {
  const protocol = version === undefined ? client.protocol : toProtocol(version);
  let credentials: { user: string; password: Buffer } | undefined;
  let { name } = client;

  for (let index = 0; index < options.length;) {
    const [option, first, second] = options.slice(index, index + 3) as [Buffer, ...Buffer[]];
    if (toKeyword(option) === "auth" && first !== undefined && second !== undefined) {
      credentials = { user: toText(first), password: second };
      index += 3;
    } else if (toKeyword(option) === "setname" && first !== undefined) {
      name = toName(first, "Client names");
      index += 2;
    } else {
      throw new ReplyError(`ERR Syntax error in HELLO option '${quote(option)}'`);
    }
  }

  if (credentials !== undefined) {
    authenticate(client, credentials.user, credentials.password);
  }
  if (client.host.authenticate(client.password) === undefined) {
    throw new ReplyError(
      "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO " +
        "<proto> AUTH <user> <pass> option can be used to authenticate the client and select the " +
        "RESP protocol version at the same time",
    );
  }

  client.name = name;
  client.protocol = protocol;
  return new Map<string, Reply>([
    ["server", "redis"],
    ["version", REDIS_VERSION],
    ["proto", protocol],
    ["id", client.id],
    ["mode", modeOf(client.host)],
    ["role", "master"],
    ["modules", []],
  ]);
}

/**
 * To a client, every node looks like a primary without replicas. A field that dnd does not measure,
 * such as `avg_ttl`, is left out, because tools would take a zero for a fact.
 */
function info(requested: string[], { host, protocol }: ClientState): Plan {
  const sections = {
    Server: {
      redis_version: REDIS_VERSION,
      redis_mode: modeOf(host),
      server_name: "dnd",
      dnd_version: host.version,
      uptime_in_seconds: Math.floor(process.uptime()),
    },
    Memory: { maxmemory: 0, maxmemory_policy: "noeviction" },
    // With 1, ioredis would queue commands without limit instead of reporting the LOADING error.
    Persistence: { loading: 0 },
    Replication: { role: "master", connected_slaves: 0 },
    Cluster: { cluster_enabled: Number(modeOf(host) === "cluster") },
  };

  const isRequested = (title: string) =>
    requested.length === 0 ||
    [title.toLowerCase(), "default", "all", "everything"].some((name) => requested.includes(name));
  const texts = Object.entries(sections)
    .filter(([title]) => isRequested(title))
    .map(([title, fields]) => formatSection(title, fields));

  // Counting scans the index. Clients send INFO when they connect, and monitoring tools send
  // INFO ALL at every scrape, so neither includes the keyspace.
  if (!requested.includes("keyspace")) {
    return replyWith({ verbatim: texts.join("\r\n") });
  }

  const prefixes = databasePrefixesOf(host);
  return {
    type: "databases",
    prefixes,
    replyType: protocol === 3 ? "=" : "$",
    async action(databases) {
      const counts: Record<string, string> = {};
      for (const [index, prefix] of prefixes.entries()) {
        const { keyCount, expiringCount } = await databases.count(prefix, countedPartitions(host));
        if (keyCount > 0) {
          counts[`db${index}`] = `keys=${keyCount},expires=${expiringCount}`;
        }
      }
      return { verbatim: [...texts, formatSection("Keyspace", counts)].join("\r\n") };
    },
  };
}

function formatSection(title: string, fields: Record<string, string | number>): string {
  const lines = Object.entries(fields).map(([name, value]) => `${name}:${value}\r\n`);
  return `# ${title}\r\n${lines.join("")}`;
}

function getConfig(patterns: readonly Buffer[], { host }: ClientState): Reply {
  if (patterns.length > MAX_CONFIG_PATTERNS) {
    throw arityError("config|get");
  }

  const slowMs = host.slowLog?.thresholdMs ?? Infinity;
  const parameters = {
    appendonly: host.isPersistent === true ? "yes" : "no",
    "cluster-enabled": modeOf(host) === "cluster" ? "yes" : "no",
    databases: String(databasePrefixesOf(host).length),
    maxmemory: "0",
    "maxmemory-policy": "noeviction",
    "notify-keyspace-events": "",
    "proto-max-bulk-len": String(host.keyspace.maxValueBytes),
    save: "",
    "slowlog-log-slower-than": String(slowMs === Infinity ? -1 : Math.round(slowMs * 1000)),
    "slowlog-max-len": String(host.slowLog?.maxLength ?? 0),
    timeout: "0",
  };
  const globs = patterns.map((pattern) => compileGlob(toKeyword(pattern), MAX_PARAMETER_BYTES));
  const isRequested = (name: string) => globs.some((glob) => glob.matches(Buffer.from(name)));
  return new Map(Object.entries(parameters).filter(([name]) => isRequested(name)));
}

/** The seconds and the microseconds of a time in Unix milliseconds. */
export function timeReply(now: number): Reply {
  const ms = Math.floor(now);
  return [String(Math.floor(ms / 1000)), String((ms % 1000) * 1000)];
}

const CONNECTION = { group: "connection", access: "read" } as const;

export const CLIENT_COMMANDS: Command[] = [
  {
    name: "hello",
    group: "connection",
    summary: "Chooses RESP2 or RESP3. Options: AUTH, SETNAME.",
    arity: -1,
    access: "public",
    plan: (args, client) => replyWith(hello(args, client)),
  },
  {
    name: "auth",
    group: "connection",
    summary: "Authenticates with a token as the password. The user name is ignored.",
    arity: -2,
    access: "public",
    plan(args, client) {
      const [first, second] = args;
      if (args.length > 2) {
        throw syntaxError();
      }
      if (args.length < 2 && client.host.authenticate(undefined) !== undefined) {
        throw new ReplyError(
          "ERR AUTH <password> called without any password configured for the default user. Are " +
            "you sure your configuration is correct?",
        );
      }

      authenticate(client, args.length < 2 ? "default" : toText(first), second ?? first);
      return replyWith(OK);
    },
  },
  {
    ...CONNECTION,
    name: "select",
    summary: `Chooses a database, from 0 to ${DATABASE_COUNT - 1}.`,
    arity: 2,
    plan([index], client) {
      const database = Number(toInteger(index));
      // A cluster client would select the database on only one of its connections.
      if (database !== 0 && modeOf(client.host) === "cluster") {
        throw new ReplyError("ERR SELECT is not allowed in cluster mode");
      }
      if (database < 0 || database >= DATABASE_COUNT) {
        throw new ReplyError("ERR DB index is out of range");
      }
      client.database = database;
      return replyWith(OK);
    },
  },
  {
    ...CONNECTION,
    name: "ping",
    summary: "Returns PONG, or its argument.",
    arity: -1,
    plan(args) {
      if (args.length > 1) {
        throw arityError("ping");
      }
      return replyWith(args.at(0) ?? { simple: "PONG" });
    },
  },
  {
    ...CONNECTION,
    name: "echo",
    summary: "Returns its argument.",
    arity: 2,
    plan: ([message]) => replyWith(message),
  },
  {
    ...CONNECTION,
    name: "client|id",
    summary: "Returns the id of the connection, which is unique on its node.",
    arity: 2,
    plan: (_args, { id }) => replyWith(id),
  },
  {
    ...CONNECTION,
    name: "client|setname",
    summary: "Names the connection.",
    arity: 3,
    plan([name], client) {
      client.name = toName(name, "Client names");
      return replyWith(OK);
    },
  },
  {
    ...CONNECTION,
    name: "client|getname",
    summary: "Returns the name of the connection.",
    arity: 2,
    plan: (_args, { name }) => replyWith(name ?? null),
  },
  {
    ...CONNECTION,
    name: "client|setinfo",
    summary: "Accepts the name or the version of the client's library.",
    arity: 4,
    plan([attribute, value]) {
      if (!["lib-name", "lib-ver"].includes(toKeyword(attribute))) {
        throw new ReplyError(`ERR Unrecognized option '${quote(attribute)}'`);
      }
      toName(value, quote(attribute));
      return replyWith(OK);
    },
  },
  {
    name: "info",
    group: "server",
    summary: "Describes the server. Counts keys only if `keyspace` is named.",
    arity: -1,
    access: "read",
    plan: (sections, client) => info(sections.map(toKeyword), client),
  },
  {
    name: "time",
    group: "server",
    summary: "Returns the time by which keys expire, to the millisecond.",
    arity: 1,
    access: "read",
    plan: (_args, { host }) => replyWith(timeReply(host.keyspace.now())),
  },
  {
    name: "config|get",
    group: "server",
    summary: "Returns the parameters that clients check when they connect.",
    arity: -3,
    access: "read",
    isCostly: true,
    plan: (patterns, client) => replyWith(getConfig(patterns, client)),
  },
];
