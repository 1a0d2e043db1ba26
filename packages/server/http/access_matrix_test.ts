// Every route, with every kind of credential, for keys inside and outside its prefixes. The routes
// come from the node's own table. One without a sample here must be closed to tokens with a prefix.
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import type { Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import Router from "@koa/router";
import { expect } from "chai";
import Koa from "koa";
import { TEST_TIMEOUT_MS } from "../_test_utils.ts";
import type { Role } from "../access/grants.ts";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import { httpAddressOf } from "./_test_utils.ts";

/** The lines of each token, as a role and a prefix. */
const CREDENTIALS: Record<string, [Role, string][]> = {
  "read-all": [["read", ""]],
  "write-all": [["write", ""]],
  "read-app": [["read", "app/"]],
  "write-app": [["write", "app/"]],
  "write-app-read-other": [
    ["write", "app/"],
    ["read", "other/"],
  ],
  "write-app-read-all": [
    ["write", "app/"],
    ["read", ""],
  ],
  "write-odd": [["write", "é %2F+*/"]],
};

/** Each of these is used both as a key and as a prefix. */
const KEYS = ["app/a", "app", "app%2Fa", "other/app/a", "é %2F+*/a", "é / x/a"];

const PUBLIC_PATHS = /^\/(health|health\/ready|openapi\.json|docs|(docs|dashboard)\/{key})?$/;

const ROUTING = "GET /partitions";
const GRANTS = "GET /grants";

interface Sample {
  role: Role;
  query?: Record<string, string>;
  body?: unknown;
  headers?: Record<string, string>;
  /** Whether a forbidden key fails inside a successful response. */
  isPerOperation?: boolean;
}

const read = (query?: Sample["query"]): Sample => ({ role: "read", query });
const write = (body?: unknown): Sample => ({ role: "write", body });

function batchSamples(key: string): Sample[] {
  const operations = [
    ...["get", "delete", "touch", "increment"].map((op) => ({ op, key })),
    ...["put", "patch"].map((op) => ({ op, key, value: 2 })),
  ];
  return operations.map((operation) => ({
    role: operation.op === "get" ? "read" : "write",
    body: { ops: [operation, operation] },
    isPerOperation: true,
  }));
}

function transactionSamples(key: string): Sample[] {
  const check: Sample = { role: "read", body: { ops: [{ op: "check", key, ifNoneMatch: "old" }] } };
  return [check, ...batchSamples(key).map(({ role, body }) => ({ role, body }))];
}

/** The requests that reach a key, by route. */
const SAMPLES: Record<string, (key: string, watchCursor: string) => Sample[]> = {
  "GET /kv/{key}": () => [read()],
  "PUT /kv/{key}": () => [write(2), { ...write(2), headers: { "if-none-match": "*" } }],
  "POST /kv/{key}": () => [write(2)],
  "PATCH /kv/{key}": () => [write(2)],
  "DELETE /kv/{key}": () => [write()],
  "POST /increment/{key}": () => [write()],
  "GET /explain/{key}": () => [read()],
  "GET /explain": (key) => [read({ key })],
  "GET /kv": (prefix) => [read({ prefix, values: "true" }), read({ prefix, delimiter: "/" })],
  "DELETE /kv": (prefix) => [{ role: "write", query: { prefix } }],
  "GET /export": (prefix) => [read({ prefix })],
  "GET /watch": (key, after) => [
    read({ prefix: key }),
    read({ key, after }),
    // A key outside the prefix is refused as invalid, whatever the token.
    read({ key, prefix: key.slice(0, 1) }),
  ],
  "POST /batch": batchSamples,
  "POST /transaction": transactionSamples,
  "POST /import": (key) => [{ ...write({ key, value: "2" }), isPerOperation: true }],
};

function isAllowed(token: string, role: Role, key: string): boolean {
  return (CREDENTIALS[token] ?? []).some(
    ([granted, prefix]) => (granted === role || role === "read") && key.startsWith(prefix),
  );
}

describe("Access by route and credential", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const directory = useTemporaryDirectory();
  let node: DndNode;
  let host: Server;
  let routes: string[];
  const baseUrls = { standalone: "", mounted: "" };

  before(async () => {
    const tokenFile = join(directory(), "tokens");
    const lines = Object.entries(CREDENTIALS).flatMap(([token, grants]) =>
      grants.map(([role, prefix]) => `${role} ${token} ${prefix && JSON.stringify(prefix)}`),
    );
    await writeFile(tokenFile, [...lines, "admin admin-all"].join("\n"));
    node = await createNode({ ephemeral: true, http: {}, tokenFile });
    await node.ready();

    const router = new Router().use("/app", node.routes());
    host = new Koa().use(router.routes()).listen(0, "127.0.0.1");
    await once(host, "listening");
    baseUrls.standalone = `http://${httpAddressOf(node)}`;
    baseUrls.mounted = `http://127.0.0.1:${(host.address() as AddressInfo).port}/app`;

    const document = await fetch(`${baseUrls.standalone}/openapi.json`);
    const { paths } = (await document.json()) as { paths: Record<string, object> };
    routes = Object.entries(paths)
      .filter(([path]) => !PUBLIC_PATHS.test(path))
      .flatMap(([path, item]) => Object.keys(item).map((verb) => `${verb.toUpperCase()} ${path}`));
  });

  after(async () => {
    host.close().closeAllConnections();
    await node.close();
  });

  async function send(
    baseUrl: string,
    route: string,
    { token, key = "", query, body, headers }: Partial<Sample> & { token: string; key?: string },
  ): Promise<{ status: number; text: string }> {
    const [method, template = ""] = route.split(" ");
    const path = template.replace("{key}", encodeURIComponent(key));
    const response = await fetch(`${baseUrl}${path}?${new URLSearchParams(query).toString()}`, {
      method,
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json", ...headers },
      body: JSON.stringify(body),
    });

    if (response.headers.get("content-type") === "text/event-stream") {
      await response.body?.cancel();
      return { status: response.status, text: "" };
    }
    return { status: response.status, text: await response.text() };
  }

  for (const setup of ["standalone", "mounted"] as const) {
    describe(`in the ${setup} API`, () => {
      it("requires a token on every route that is not known to be public", async () => {
        expect(routes).to.include.members(Object.keys(SAMPLES));

        for (const route of routes) {
          const { status } = await send(baseUrls[setup], route, { token: "unknown", key: "a" });
          expect(status, route).to.equal(401);
        }
      });

      it("reports the node's partitions to any token", async () => {
        for (const token of Object.keys(CREDENTIALS)) {
          const { text } = await send(baseUrls[setup], ROUTING, { token });
          expect(JSON.parse(text), token).to.have.property("inSync").with.length(1024);
        }
      });

      it("tells a token its own grants", async () => {
        const { text } = await send(baseUrls[setup], GRANTS, { token: "write-app-read-other" });

        expect(JSON.parse(text)).to.deep.equal({
          read: ["app/", "other/"],
          write: ["app/"],
          admin: [],
        });
      });

      it("closes every other route without a sample to the tokens with a prefix", async () => {
        const tokens = Object.keys(CREDENTIALS).filter((token) => !isAllowed(token, "read", ""));
        const openRoutes = [...Object.keys(SAMPLES), ROUTING, GRANTS];

        for (const route of routes.filter((name) => !openRoutes.includes(name))) {
          for (const token of tokens) {
            const { status } = await send(baseUrls[setup], route, { token, key: "app/a" });
            expect(status, `${route} with ${token}`).to.equal(403);
          }
        }
      });

      it("sends a snapshot only to an admin token", async () => {
        for (const token of [...Object.keys(CREDENTIALS), "admin-all"]) {
          const { status } = await send(baseUrls[setup], "GET /snapshot", { token });
          expect(status, token).to.equal(token === "admin-all" ? 200 : 403);
        }
      });

      for (const [route, samplesOf] of Object.entries(SAMPLES)) {
        it(`allows ${route} exactly for the keys of the token @slow`, async () => {
          // Both setups share the access control, so one credential suffices for the second.
          const tokens = setup === "mounted" ? ["write-app"] : Object.keys(CREDENTIALS);
          const { watchCursor = "" } = await node.list({ watch: true });

          for (const key of KEYS) {
            await node.put(key, 1);
            for (const sample of samplesOf(key, watchCursor)) {
              for (const token of tokens) {
                const label = JSON.stringify({ token, key, ...sample });
                const before = await node.entry(key);
                const request = { token, key, ...sample };
                const { status, text } = await send(baseUrls[setup], route, request);

                if (isAllowed(token, sample.role, key)) {
                  expect(status, label).to.be.oneOf([200, 204, 404, 412]);
                  expect(text, label).not.to.include("forbidden");
                  continue;
                }
                const hasRole = sample.role === "read" || token.startsWith("write");
                expect(status, label).to.equal(sample.isPerOperation && hasRole ? 200 : 403);
                expect(text, label).to.include('"code":"forbidden"').and.not.to.include("etag");
                expect(await node.entry(key), label).to.deep.equal(before);
              }
            }
          }
        });
      }
    });
  }

  it("refuses a request for all keys, instead of narrowing it", async () => {
    for (const route of ["GET /kv", "HEAD /kv", "GET /watch", "GET /export"]) {
      const { status } = await send(baseUrls.standalone, route, { token: "write-app" });
      expect(status, route).to.equal(403);
    }
  });

  it("keeps a listing inside its prefix, whatever its cursor", async () => {
    await Promise.all(["ab/secret", "app/a", "apq/secret"].map((key) => node.put(key, 1)));

    for (const position of ["a", "ab/", "app0", "apq/"]) {
      for (const delimiter of ["", "/"]) {
        const query = {
          prefix: "app/",
          delimiter,
          cursor: `_${Buffer.from(position).toString("base64url")}`,
        };
        const { text } = await send(baseUrls.standalone, "GET /kv", { token: "read-app", query });
        expect(text)
          .to.include('"items"')
          .and.not.to.match(/ab\/|apq/);
      }
    }
  });

  it("runs the permitted operations of a batch beside the forbidden ones", async () => {
    await node.put("other/b", 1);
    const ops = ["other/b", "app/b"].flatMap((key) => [
      { op: "put", key, value: 2 },
      { op: "get", key },
    ]);

    const request = { token: "write-app-read-other", body: { ops } };
    const { text } = await send(baseUrls.standalone, "POST /batch", request);

    expect(
      text
        .match(/"status":\d+/g)
        ?.sort()
        .join(),
    ).to.match(/^("status":200,){3}"status":403$/);
    expect(text).to.include('"outcome":"not-applied"').and.to.include('"value":1');
    expect([await node.get("other/b"), await node.get("app/b")]).to.deep.equal([1, 2]);
  });

  it("refuses a transaction for one forbidden key, whatever the keys hold", async () => {
    await node.put("other/c", 1);
    const create = { op: "put", key: "app/c", value: 1 };
    const probes = [
      ["write-app", { op: "check", key: "other/c", ifMatch: "*" }],
      ["write-app", { op: "check", key: "other/c", ifMatch: null }],
      ["write-app", { op: "get", key: "other/absent" }],
      ["write-app-read-other", { op: "increment", key: "other/c", max: 0 }],
    ] as const;

    for (const [token, probe] of probes) {
      const body = { ops: [create, probe] };
      const { text } = await send(baseUrls.standalone, "POST /transaction", { token, body });
      expect(JSON.parse(text)).to.include({ code: "forbidden", index: 1, outcome: "not-applied" });
    }
    expect(await node.get("app/c")).to.equal(undefined);
  });

  it("names the first write of a transaction whose token can only read", async () => {
    const body = { ops: ["get", "delete"].map((op) => ({ op, key: "app/d" })) };

    const { text } = await send(baseUrls.standalone, "POST /transaction", {
      token: "read-app",
      body,
    });

    expect(JSON.parse(text)).to.include({ code: "forbidden", index: 1 });
  });

  it("reports the role that a token has for the whole cluster", async () => {
    const { text } = await send(baseUrls.standalone, "GET /cluster", {
      token: "write-app-read-all",
    });

    expect(JSON.parse(text)).to.include({ role: "read" });
  });
});
