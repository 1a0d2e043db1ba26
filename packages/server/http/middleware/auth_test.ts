import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { finished } from "node:stream/promises";
import { expect } from "chai";
import { GENEROUS_TIMEOUT, waitUntil } from "../../_test_utils.ts";
import { useTemporaryDirectory } from "../../cli/_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { httpAddressOf, sendRequest } from "../_test_utils.ts";

describe("token authentication", () => {
  const directory = useTemporaryDirectory();
  let tokenFile: string;
  let node: DndNode;

  beforeEach(async () => {
    tokenFile = join(directory(), "tokens");
    await writeFile(tokenFile, "read readtoken\nwrite writetoken\nadmin admintoken\n");
    node = await createNode({ ephemeral: true, http: {}, tokenFile });
  });

  afterEach(() => node.close());

  async function statusWithToken(token: string, requestLine: string, body = ""): Promise<number> {
    const headers = { Authorization: `Bearer ${token}` };
    const response = await sendRequest(httpAddressOf(node), requestLine, { headers, body });
    return response.status;
  }

  const operations = [
    {
      name: "a read",
      requestLine: "GET /kv/a",
      statusByRole: { read: 200, write: 200, admin: 200 },
    },
    {
      name: "a write",
      requestLine: "PUT /kv/b",
      body: "1",
      statusByRole: { read: 403, write: 200, admin: 200 },
    },
    {
      name: "a read-only batch",
      requestLine: "POST /batch",
      body: '{"ops":[{"op":"get","key":"a"}]}',
      statusByRole: { read: 200, write: 200, admin: 200 },
    },
    {
      name: "a batch that writes",
      requestLine: "POST /batch",
      body: '{"ops":[{"op":"delete","key":"b"}]}',
      statusByRole: { read: 403, write: 200, admin: 200 },
    },
    {
      name: "a membership change",
      requestLine: "POST /cluster/join",
      body: '{"peers":["127.0.0.1:1"]}',
      statusByRole: { read: 403, write: 403, admin: 200 },
    },
  ];
  for (const { name, requestLine, body, statusByRole } of operations) {
    it(`requires a token with a sufficient role for ${name}`, async () => {
      await node.put("a", 1);

      const anonymous = await sendRequest(httpAddressOf(node), requestLine, { body });
      expect(anonymous.status).to.equal(401);
      expect(anonymous.headers["www-authenticate"]).to.equal("Bearer");
      expect(await statusWithToken("nonsense", requestLine, body)).to.equal(401);

      for (const [role, status] of Object.entries(statusByRole)) {
        expect(await statusWithToken(`${role}token`, requestLine, body), role).to.equal(status);
      }
    });
  }

  it("exempts health checks, whatever token they carry", async () => {
    await node.ready();

    const anonymous = await sendRequest(httpAddressOf(node), "GET /health/ready");
    expect(anonymous.status).to.equal(200);
    for (const token of ["nonsense", "readtoken", "writetoken", "admintoken"]) {
      expect(await statusWithToken(token, "GET /health/ready"), token).to.equal(200);
    }
  });

  it("exempts OPTIONS, because browsers send a preflight without credentials", async () => {
    const response = await sendRequest(httpAddressOf(node), "OPTIONS /kv/a");

    expect(response.status).to.equal(204);
  });

  it("replaces the tokens on reload", async () => {
    await writeFile(tokenFile, "read newtoken1\n");
    await node.reload();

    expect(await statusWithToken("readtoken", "GET /kv")).to.equal(401);
    expect(await statusWithToken("newtoken1", "GET /kv")).to.equal(200);
  });

  it("keeps the previous tokens if the reloaded file is invalid", async () => {
    await writeFile(tokenFile, "read newtoken1\nroot secrettoken\n");
    const message = await node.reload().catch((error: Error) => error.message);

    expect(message).to.include("line 2");
    expect(message).not.to.include("secrettoken");
    expect(await statusWithToken("readtoken", "GET /kv")).to.equal(200);
  });

  it("refuses every request once the last token is removed, and then refuses to start", async () => {
    await writeFile(tokenFile, "# empty\n");
    await node.reload();

    expect(await statusWithToken("readtoken", "GET /kv")).to.equal(401);
    await assert.rejects(createNode({ ephemeral: true, tokenFile }), /has no tokens/);
  });

  describe("when a reload removes, demotes or narrows a token", () => {
    async function revoke(): Promise<void> {
      await writeFile(tokenFile, "read writetoken\nwrite admintoken\n");
      await node.reload();
    }

    /** Sends the headers of a request, and leaves its body to the caller. */
    function start(token: string, requestLine: string) {
      const [method, path] = requestLine.split(" ");
      const headers = { Authorization: `Bearer ${token}` };
      const outgoing = request(`http://${httpAddressOf(node)}${path}`, { method, headers });
      outgoing.flushHeaders();
      const response = once(outgoing, "response").then(([first]) => first as IncomingMessage);
      return { outgoing, response };
    }

    it("ends the watches of the removed token only", async () => {
      const revoked = await start("readtoken", "GET /watch?values=true").response;
      const demoted = await start("writetoken", "GET /watch?values=true").response;
      const received = { revoked: "", demoted: "" };
      revoked.on("data", (chunk: Buffer) => (received.revoked += chunk.toString()));
      demoted.on("data", (chunk: Buffer) => (received.demoted += chunk.toString()));
      const ended = assert.rejects(finished(revoked), { code: "ECONNRESET" });

      await revoke();
      await node.put("a", "secret");

      await waitUntil("the value arrives", () => received.demoted.includes("secret"));
      expect(received.revoked).not.to.include("secret");
      await ended;
    });

    it("ends only the watches that a new prefix does not cover", async () => {
      const { watchCursor } = await node.list({ watch: true });
      await node.put("other/a", "secret");
      const watch = (query: string) => start("readtoken", `GET /watch?${query}`).response;
      const wider = await Promise.all(["", "prefix=app", "key=other/a"].map(watch));
      const ended = wider.map((response) => assert.rejects(text(response), { code: "ECONNRESET" }));
      const covered = await watch(`prefix=app/&after=${watchCursor}`);
      let received = "";
      covered.on("data", (chunk: Buffer) => (received += chunk.toString()));

      await writeFile(tokenFile, "read readtoken app/\n");
      await node.reload();
      await node.put("app/a", 1);

      await Promise.all(ended);
      await waitUntil("the change arrives", () => received.includes("app/a"));
      expect(received).not.to.include("other/a");
    });

    it("applies a new prefix to an import or a batch that has already begun", async () => {
      const [upload, batch] = [
        start("writetoken", "POST /import"),
        start("writetoken", "POST /batch"),
      ];
      batch.outgoing.write('{"ops":[');
      upload.outgoing.write(`{"key":"before","value":"1"}${"\n".repeat(500)}`);
      await waitUntil("it has started", async () => (await node.get("before")) === 1);
      const ended = assert.rejects(upload.response);

      await writeFile(tokenFile, "write writetoken app/\nread writetoken\n");
      await node.reload();
      upload.outgoing.end('{"key":"after","value":"1"}');
      batch.outgoing.end('{"op":"put","key":"after","value":1}]}');

      await ended;
      expect(await text(await batch.response)).to.include('"code":"forbidden"');
      expect(await node.get("after")).to.equal(undefined);
    });

    it("cuts an export short", async () => {
      // The export must not fit into the sockets' buffers.
      for (let index = 0; index < 24; index++) {
        await node.put(`key${index}`, "x".repeat(1_000_000), GENEROUS_TIMEOUT);
      }
      const response = await start("readtoken", "GET /export").response;

      await revoke();

      await assert.rejects(text(response), { code: "ECONNRESET" });
    });

    it("ends the uploads that the demoted token no longer allows", async () => {
      const uploads = ["writetoken", "admintoken"].map((token) => start(token, "POST /import"));
      for (const [index, { outgoing }] of uploads.entries()) {
        outgoing.write(`{"key":"before${index}","value":"1"}${"\n".repeat(500)}`);
        await waitUntil("it has started", async () => (await node.get(`before${index}`)) === 1);
      }
      const statuses = uploads.map(({ response }) =>
        response.then(
          ({ statusCode }) => statusCode,
          () => "closed",
        ),
      );

      await revoke();
      uploads.forEach(({ outgoing }, index) => outgoing.end(`{"key":"after${index}","value":"1"}`));

      expect(await Promise.all(statuses)).to.deep.equal(["closed", 200]);
      expect([await node.get("after0"), await node.get("after1")]).to.deep.equal([undefined, 1]);
    });

    it("stops a running batch, even if its client has disconnected", async () => {
      // The gets keep the increments from sharing a round.
      const ops = Array.from({ length: 1000 }, (_, index) => ({
        op: index % 2 === 0 ? "increment" : "get",
        key: "count",
      }));
      const changes = node.watch({ after: (await node.list({ watch: true })).watchCursor });
      const { outgoing, response } = start("writetoken", "POST /batch");
      outgoing.end(JSON.stringify({ ops }));
      await changes.next();
      outgoing.destroy();
      await assert.rejects(response);

      await revoke();

      await waitUntil("the batch has ended", async () =>
        /route="\/batch"/.test(await node.metrics()),
      );
      expect(await node.get("count")).to.be.below(ops.length / 2);
    });
  });
});
