import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import type { IncomingMessage } from "node:http";
import https from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import { httpAddressOf, sendRequest, testdataPath, useNode } from "../_test_utils.ts";

describe("token authentication", () => {
  let directory: string;
  let tokenFile: string;
  let node: DndNode;

  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), "dnd-test-"));
    tokenFile = join(directory, "tokens");
    await writeFile(tokenFile, "read readtoken\nwrite writetoken\nadmin admintoken\n");
    node = await createNode({ http: {}, tokenFile });
  });

  afterEach(async () => {
    await node.close();
    await rm(directory, { recursive: true });
  });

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
});

describe("client certificate authentication", () => {
  const tlsCert = testdataPath("cert.pem");
  const tlsKey = testdataPath("key.pem");
  const tlsClientCa = testdataPath("ca.pem");
  const api = useNode({ tlsCert, tlsKey, tlsClientCa });

  async function getStatus(path: string, options: https.RequestOptions = {}) {
    const ca = await readFile(tlsClientCa);
    const request = https.get(`https://${api.address}${path}`, { ca, agent: false, ...options });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    response.resume();
    return response.statusCode;
  }

  it("accepts a certificate signed by the CA", async () => {
    const credentials = { cert: await readFile(tlsCert), key: await readFile(tlsKey) };

    expect(await getStatus("/cluster", credentials)).to.equal(200);
  });

  it("rejects a client without a certificate", async () => {
    expect(await getStatus("/cluster")).to.equal(401);
  });

  it("exempts health checks", async () => {
    expect(await getStatus("/health")).to.equal(200);
  });
});
