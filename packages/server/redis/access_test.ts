import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { Server } from "node:net";
import { join } from "node:path";
import tls from "node:tls";
import { expect } from "chai";
import { TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";
import { testdataPath } from "../http/_test_utils.ts";
import { type RawClient, type RedisFixture, useRedisNodes } from "./_test_utils.ts";

const readPem = (name: string) => readFileSync(testdataPath(name), "utf8");

const CA = readPem("ca.pem");
const SERVER_FILES = { tlsCert: testdataPath("cert.pem"), tlsKey: testdataPath("key.pem") };
const CLIENT = { cert: readPem("cert.pem"), key: readPem("key.pem") };
/** Signed by an intermediate of the other CA, which expires on 2 January 2048. */
const OTHER_CLIENT = { ...CLIENT, cert: readPem("other_chain.pem") };

function connectTls({ address, connect }: RedisFixture, options = {}): RawClient {
  const { hostname: host, port } = new URL(`redis://${address}`);
  return connect(tls.connect({ host, port: Number(port), ca: CA, ...options }));
}

describe("Access to the Redis port", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const start = useRedisNodes();
  const { now } = Date;
  const directory = useTemporaryDirectory();
  let file: string;

  before(() => {
    file = join(directory(), "credentials");
  });

  afterEach(() => {
    Date.now = now;
  });

  it("requires a token, and grants its role", async () => {
    await writeFile(file, "read read-token\nwrite write-token");
    const client = (await start({ tokenFile: file })).connect();

    expect(await client.call("GET", "a")).to.match(/^-NOAUTH/);
    expect(await client.call("AUTH", "wrong-token")).to.match(/^-WRONGPASS/);
    expect(await client.call("AUTH", "read-token")).to.equal("+OK");
    expect(await client.call("GET", "a")).to.equal("$-1");
    expect(await client.call("SET", "a", "1")).to.match(/^-NOPERM/);
    expect(await client.call("AUTH", "write-token")).to.equal("+OK");
    expect(await client.call("SET", "a", "1")).to.equal("+OK");
  });

  it("drops a connection beyond its limit, and makes room by closing those without a token", async () => {
    await writeFile(file, "write write-token");
    // Reaching the real limit would take more file descriptors than a test can count on.
    const limits = new Set<number>();
    Object.defineProperty(Server.prototype, "maxConnections", {
      configurable: true,
      get: () => (limits.size > 0 ? 2 : undefined),
      set(limit: number) {
        limits.add(limit);
      },
    });
    const { connect } = await start({ tokenFile: file }).finally(() =>
      Reflect.deleteProperty(Server.prototype, "maxConnections"),
    );
    const [member, stranger] = [connect(), connect()];
    await Promise.all([member.call("AUTH", "write-token"), stranger.call("PING")]);

    expect([...limits]).to.deep.equal([16_384]);
    expect(await connect().call("AUTH", "write-token")).to.equal(undefined);
    expect(await stranger.read()).to.equal(undefined);
    expect(await member.call("PING")).to.equal("+PONG");
    expect(await connect().call("AUTH", "write-token")).to.equal("+OK");
  });

  it("confines a token to its prefixes, and pages through all of them", async () => {
    await writeFile(file, "write app-token redis/0/a:\nread app-token redis/0/b:");
    const { node, connect } = await start({ tokenFile: file });
    const keys = ["a:1", "a:2", "a:3", "b:1", "b:2", "b:3"];
    await Promise.all([...keys, "c:1"].map((key) => node.put(`redis/0/${key}`, 1)));
    const client = connect();
    await client.call("AUTH", "app-token");

    const scanned: unknown[] = [];
    let cursor = "0";
    do {
      await client.call("SCAN", cursor, "COUNT", "1");
      cursor = (await client.read()) ?? "0";
      for (let count = Number((await client.read())?.slice(1)); count > 0; count--) {
        scanned.push(await client.read());
      }
    } while (cursor !== "0");

    expect(scanned).to.have.members(keys);
    expect(await client.call("GET", "c:1")).to.match(/^-NOPERM/);
    expect(await client.call("SET", "b:1", "2")).to.match(/^-NOPERM/);
    expect(await client.call("FLUSHALL")).to.equal("+OK");
    expect(await client.call("DBSIZE")).to.equal(":3");
    expect(await node.get("redis/0/c:1")).to.equal(1);
  });

  it("allows a large request only after AUTH, even in the same packet", async () => {
    await writeFile(file, "write write-token");
    const { connect } = await start({ tokenFile: file });
    const request = `*11\r\n$3\r\nDEL\r\n${"$1\r\na\r\n".repeat(10)}`;
    const [stranger, client] = [connect(), connect()];

    stranger.socket.end(request);
    client.socket.end(`AUTH write-token\r\n${request}`);

    expect(await stranger.readAll()).to.match(/unauthenticated multibulk length$/);
    expect(await client.readAll()).to.deep.equal(["+OK", ":0"]);
  });

  it("applies a reload to open connections", async () => {
    await writeFile(file, "write revoked-token\nwrite demoted-token");
    const { node, connect } = await start({ tokenFile: file });
    const [revoked, demoted] = [connect(), connect()];
    await revoked.call("AUTH", "revoked-token");
    await revoked.call("AUTH", "wrong-token");
    await demoted.call("AUTH", "demoted-token");

    await writeFile(file, "read demoted-token");
    await node.reload();

    expect(await revoked.readAll()).to.deep.equal([]);
    expect(await demoted.call("SET", "a", "1")).to.match(/^-NOPERM/);
    expect(await demoted.call("GET", "a")).to.equal("$-1");
  });

  it("applies a narrower prefix to an open connection", async () => {
    await writeFile(file, "write app-token redis/0/");
    const { node, connect } = await start({ tokenFile: file });
    const client = connect();
    await client.call("AUTH", "app-token");
    await client.call("MSET", "a:1", "1", "b:1", "1");

    await writeFile(file, "write app-token redis/0/a:");
    await node.reload();

    expect(await client.call("GET", "b:1")).to.match(/^-NOPERM/);
    expect(await client.call("DBSIZE")).to.equal(":1");
  });

  it("speaks only TLS if the node has a certificate", async () => {
    const fixture = await start(SERVER_FILES);
    const client = connectTls(fixture);

    client.socket.end("INCR a\r\n");

    expect(await client.readAll()).to.deep.equal([":1"]);
    expect(await fixture.connect().call("PING")).not.to.equal("+PONG");
  });

  it("requires a certificate from a CA that the node trusts now", async () => {
    await writeFile(file, CA);
    const fixture = await start({ ...SERVER_FILES, tlsClientCa: file });

    expect(await connectTls(fixture).call("PING")).to.equal(undefined);
    expect(await connectTls(fixture, OTHER_CLIENT).call("PING")).to.equal(undefined);
    expect(await connectTls(fixture, CLIENT).call("PING")).to.equal("+PONG");

    await writeFile(file, readPem("other_ca.pem"));
    await fixture.node.reload();
    expect(await connectTls(fixture, OTHER_CLIENT).call("PING")).to.equal("+PONG");
  });

  const revocations = {
    "its CA is removed": ({ node }: RedisFixture) => writeFile(file, CA).then(() => node.reload()),
    "its certificate expires": () => {
      Date.now = () => Date.UTC(2048, 5);
    },
  };
  for (const [event, revoke] of Object.entries(revocations)) {
    it(`ends an idle connection when ${event}, and keeps the others`, async () => {
      await writeFile(file, CA + readPem("other_ca.pem"));
      const fixture = await start({ ...SERVER_FILES, tlsClientCa: file });
      const [revoked, valid] = [connectTls(fixture, OTHER_CLIENT), connectTls(fixture, CLIENT)];
      expect(await revoked.call("PING")).to.equal("+PONG");

      await revoke(fixture);

      expect(await revoked.readAll()).to.deep.equal([]);
      expect(await valid.call("PING")).to.equal("+PONG");
    });
  }
});
