import { expect } from "chai";
import { connect, MemoryHost, type Send } from "./_test_host.ts";
import { SUPPORTED_COMMANDS } from "./commands/table.ts";
import type { Permissions } from "./host.ts";

const OWN = "redis/0/own:";
const SHARED = "redis/0/shared:";

const PASSWORDS: Record<string, Permissions> = {
  reader: { read: [OWN], write: [] },
  writer: { read: [OWN], write: [OWN] },
  mixed: { read: [OWN, SHARED], write: [OWN] },
  database: { read: ["redis/1/"], write: ["redis/1/"] },
  "http-only": { read: ["own:"], write: ["own:"] },
};

const KEYS = ["own:a", "shared:a", "own", "secret"];
const STORE_KEYS = ["own:a", ...[0, 1].flatMap((n) => KEYS.map((key) => `redis/${n}/${key}`))];

describe("Permissions", () => {
  let host: MemoryHost;

  async function signIn(password: string): Promise<Send> {
    host = new MemoryHost();
    host.passwords = new Map(Object.entries(PASSWORDS));
    STORE_KEYS.forEach((key) => host.keyspace.values.set(key, { value: Buffer.from("1") }));

    const send = connect(host);
    await send(`auth ${password}`);
    return send;
  }

  const isIn = (prefixes: readonly string[], key = "") => prefixes.some((p) => key.startsWith(p));
  const deletedKeys = () => STORE_KEYS.filter((key) => !host.keyspace.values.has(key));

  for (const { name, group, arity, access, keys, keyCountAt } of SUPPORTED_COMMANDS) {
    const countsKeys = keyCountAt !== undefined && group !== "scripting";
    const namesKeys = keys !== undefined || countsKeys;

    it(`confines ${name} to the keys of each password`, async () => {
      for (const [password, { read, write }] of Object.entries(PASSWORDS)) {
        const permitted = access === "write" ? write : read;

        for (const key of namesKeys ? KEYS : [name === "keys" ? "*" : "0"]) {
          const words = name.split("|");
          const operand = name.includes("lex") ? "[7" : "7";
          const args = [key, keys?.[1] === 1 || keys?.[2] === 2 ? operand : `${key}:2`, operand];
          if (countsKeys) {
            args.splice(keyCountAt - 1, 2, "1", key);
          }
          args.splice(Math.abs(arity) - words.length);
          const command = [...words, ...args].join(" ");
          const label = `${command} as ${password}`;

          const send = await signIn(password);
          if (["hash", "set", "sorted-set"].includes(group)) {
            host.keyspace.values.clear();
          }
          const [alone] = await send(command);
          if (name.startsWith("rename")) {
            host.keyspace.values.set(`redis/0/${key}`, { value: Buffer.from("1") });
          }
          const [, queued, executed] = await send("multi", command, "exec");

          const isOnScripts = (operation: string) => operation.includes(" redis/scripts/");
          for (const operation of host.keyspace.operations.filter((each) => !isOnScripts(each))) {
            const [, ...used] = operation.split(" ");
            expect(
              used.filter((each) => !isIn(permitted, each)),
              label,
            ).to.deep.equal([]);
          }
          if (!namesKeys) {
            continue;
          }
          if (name === "watch") {
            expect(alone, label).to.match(isIn(read, `redis/0/${key}`) ? /^\+OK/ : /^-NOPERM/);
          } else if (isIn(permitted, `redis/0/${key}`)) {
            expect([alone, queued, executed].join(), label).not.to.match(/-[A-Z]{3}/);
          } else {
            expect([alone, queued, executed].join(), label).to.match(
              /^-NOPERM.*,-NOPERM.*,-EXECABORT/,
            );
          }
        }
      }
    });
  }

  it("gives a script the permissions of its caller", async () => {
    const send = await signIn("mixed");
    const run = (command: string, key: string) => [
      "eval",
      `return redis.call('${command}', KEYS[1])`,
      "1",
      key,
    ];

    const replies = await send(
      run("incr", "own:a"),
      run("get", "shared:a"),
      run("incr", "shared:a"),
      run("get", "secret"),
      "rename shared:a own:b",
      "rename own:a shared:b",
      "script flush",
    );

    expect(replies.slice(0, 2)).to.deep.equal([":2", "$1 1"]);
    replies.slice(2).forEach((reply) => expect(reply).to.match(/^-NOPERM/));
    expect(host.keyspace.operations).not.to.include("modify redis/0/shared:a");
  });

  it("needs only the permission to read the source of a copy, and each key of a script", async () => {
    const send = await signIn("mixed");
    const run = (source: string, key: string) => ["eval", source, "2", "own:a", key];

    const replies = await send(
      "copy shared:a own:b",
      "sunionstore own:c shared:b",
      run("return redis.call('incrby', KEYS[1], redis.call('get', KEYS[2]))", "shared:a"),
      run("return 7", "secret"),
      "copy own:a shared:b",
      "copy secret own:d",
      "copy own:a own:d db 1",
      "zunionstore own:c 2 own:e secret",
      run("return redis.call('del', KEYS[1], KEYS[2])", "shared:a"),
      run("redis.call('del', KEYS[1]) redis.pcall('get', KEYS[2])", "secret"),
    );

    expect(replies.slice(0, 4)).to.deep.equal([":1", ":0", ":2", ":7"]);
    replies.slice(4).forEach((reply) => expect(reply).to.match(/^-NOPERM/));
    expect(deletedKeys()).to.deep.equal([]);
    expect(host.keyspace.operations.join()).not.to.include("secret");
  });

  it("refuses the whole of a command with one forbidden key", async () => {
    const send = await signIn("writer");

    const replies = await send("mset own:a 2 secret 2", "del own:a secret", "mget own:a secret");

    replies.forEach((reply) => expect(reply).to.match(/^-NOPERM/));
    expect(host.keyspace.operations).to.deep.equal([]);
  });

  it("lists and counts only the readable keys", async () => {
    const send = await signIn("mixed");

    expect(
      await send("keys *", "keys s*", "keys secret", "dbsize", "select 1", "dbsize"),
    ).to.deep.equal(["*2 $5 own:a $8 shared:a", "*1 $8 shared:a", "*0", ":2", "+OK", ":0"]);
  });

  it("flushes only the writable keys, even if its transaction reads others", async () => {
    const send = await signIn("mixed");

    await send("multi", "get shared:a", "flushdb", "flushall", "exec");

    expect(deletedKeys()).to.deep.equal(["redis/0/own:a"]);
  });

  it("checks the keys of a transaction in the database that it selects", async () => {
    const send = await signIn("database");

    const refused = await send("multi", "select 1", "get own", "select 0", "get own", "exec");
    const accepted = await send("get own", "multi", "select 1", "get own", "exec", "get own");

    expect(refused.slice(2).join()).to.match(/^\+QUEUED,\+QUEUED,-NOPERM.*,-EXECABORT/);
    expect(accepted[0]).to.match(/^-NOPERM/);
    expect(accepted.slice(4)).to.deep.equal(["*2 +OK $1 1", "$1 1"]);
  });

  it("discards a transaction whose password has lost a key since MULTI", async () => {
    const send = await signIn("mixed");
    host.passwords?.set("mixed", { read: [OWN, "redis/1/"], write: [OWN] });
    await send("multi", "del own:a", "select 1", "get secret");
    host.passwords?.set("mixed", { read: [OWN], write: [OWN] });

    const replies = await send("exec", "get own:a");

    expect(replies.join()).to.match(/^-EXECABORT .*NOPERM.*,\$1 1$/);
  });

  it("refuses a queued flush whose password can no longer write", async () => {
    const send = await signIn("writer");
    await send("multi", "flushdb");
    host.passwords?.set("writer", { read: [OWN], write: [] });

    expect((await send("exec"))[0]).to.match(/^-EXECABORT .*NOPERM/);
  });

  it("stops a flush whose password loses a prefix", async () => {
    const send = await signIn("mixed");
    host.passwords?.set("mixed", { read: [OWN, SHARED], write: [OWN, SHARED] });
    host.keyspace.intercept = () => host.passwords?.set("mixed", { read: [OWN], write: [OWN] });

    expect((await send("flushdb"))[0]).to.match(/^-NOPERM/);
    expect(deletedKeys()).to.deep.equal([]);
  });

  it("runs a pipelined command with the password that preceded it", async () => {
    const send = await signIn("writer");

    await send("flushall", "auth database");

    expect(deletedKeys()).to.deep.equal(["redis/0/own:a"]);
  });
});
