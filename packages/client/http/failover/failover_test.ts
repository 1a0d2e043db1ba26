// The rules of failover, as a table of failures, calls and ways to set a timeout. The nodes are
// real servers, because what a client knows of a request depends on the state of its connection.
// They accept no tags. delivery_test.ts covers the writes that can be repeated.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import type { CallOptions, DndErrorCode } from "@dnd/api";
import { expect } from "chai";
import { rejectionOf, ScriptedNode, sendJson, sendProblem } from "../../_test_utils.ts";
import { type Client, createClient } from "../../create_client.ts";

type Call = (client: Client, options: CallOptions) => Promise<unknown>;

const READS: Record<string, Call> = {
  get: (client, options) => client.get("k", options),
  "batched gets": (client, options) =>
    Promise.all(["k", "l"].map((key) => client.get(key, options))),
  list: (client, options) => client.list(options),
};
const WRITES: Record<string, Call> = {
  put: (client, options) => client.put("k", 1, options),
  "large put": (client, options) => client.put("k", "x".repeat(100_000), options),
  "batched puts": (client, options) =>
    Promise.all(["k", "l"].map((key) => client.put(key, 1, options))),
};
const CALLS = { ...READS, ...WRITES };

const TIMEOUT_MS = 6_000;
const TIMEOUTS: Record<string, (timeoutMs: number) => CallOptions> = {
  timeoutMs: (timeoutMs) => ({ timeoutMs }),
  "AbortSignal.timeout": (timeoutMs) => ({
    signal: AbortSignal.timeout(timeoutMs),
    timeoutMs: 1e5,
  }),
  AbortController(timeoutMs) {
    const controller = new AbortController();
    setTimeout(() => controller.abort(), timeoutMs).unref();
    return { signal: controller.signal, timeoutMs: 1e5 };
  },
};

/** Serves every call, or refuses them all with a code. */
function serve(node: ScriptedNode, { refusal, isReady = true }: NodeBehaviour = {}): void {
  node.respond((request, response) => {
    void text(request).then((body) => {
      if (request.url?.startsWith("/health/ready") === true) {
        response.writeHead(isReady ? 200 : 503, { "content-type": "application/json" }).end("{}");
      } else if (refusal !== undefined) {
        const problem = { status: 503, code: refusal, outcome: "not-applied" };
        sendProblem(response, problem);
      } else if (request.url?.startsWith("/kv/") === true && request.method === "GET") {
        sendProblem(response, { status: 404, code: "not-found" });
      } else {
        const { ops = [] } = JSON.parse(body.startsWith("{") ? body : "{}") as {
          ops?: { op: string }[];
        };
        const results = ops.map(({ op }) =>
          op === "get" ? { status: 404, code: "not-found" } : { status: 200, etag: '"1"' },
        );
        sendJson(response.setHeader("etag", '"1"'), { items: [], results });
      }
    });
  });
}

interface NodeBehaviour {
  refusal?: DndErrorCode;
  isReady?: boolean;
}

interface Testbed {
  nodes: [ScriptedNode, ScriptedNode, ScriptedNode];
  /** Creates a client whose home is the first URL. Default: the URLs of the nodes. */
  connect: (urls?: string[]) => Client;
}

async function withNodes(test: (testbed: Testbed) => Promise<void>): Promise<void> {
  const nodes = await Promise.all([
    ScriptedNode.start(),
    ScriptedNode.start(),
    ScriptedNode.start(),
  ]);
  const nodeUrls = nodes.map(({ url }) => url);
  const clients: Client[] = [];
  const connect = (urls = nodeUrls) => {
    clients.push(createClient({ urls, inOrder: true }));
    return clients.at(-1) as Client;
  };

  nodes.forEach((node) => serve(node));
  try {
    await test({ nodes, connect });
  } finally {
    await Promise.all([
      ...clients.map((each) => each.close()),
      ...nodes.map((node) => node.stop()),
    ]);
  }
}

/** Runs a test for each call and each kind of timeout. They mostly wait, so they run at once. */
async function forEachCase(
  calls: Record<string, Call>,
  test: (
    testbed: Testbed,
    call: (client: Client, ms?: number) => Promise<unknown>,
  ) => Promise<void>,
): Promise<void> {
  const cases = Object.entries(calls).flatMap(([callName, call]) =>
    Object.entries(TIMEOUTS).map(([timeoutName, optionsFor]) =>
      withNodes((testbed) =>
        test(testbed, (client, timeoutMs = TIMEOUT_MS) => call(client, optionsFor(timeoutMs))),
      ).then(
        () => [],
        (error: unknown) => [`${callName} with ${timeoutName}: ${String(error)}`],
      ),
    ),
  );
  const failures = (await Promise.all(cases)).flat();
  expect(failures, failures.join("\n")).to.have.length(0);
}

function callsTo({ requests }: ScriptedNode): string[] {
  return requests.filter((request) => !request.includes("/health/"));
}

/** Repeats a call until one of them neither fails nor goes to the node. */
async function expectToLeave(node: ScriptedNode, call: () => Promise<unknown>): Promise<void> {
  const deadline = performance.now() + 30_000;
  while (performance.now() < deadline) {
    const countBefore = callsTo(node).length;
    const [{ status }] = await Promise.allSettled([call()]);
    if (status === "fulfilled" && callsTo(node).length === countBefore) {
      return;
    }
  }
  expect.fail("The client has not left the node");
}

describe("A client with three nodes", () => {
  describe("whose home hangs", () => {
    it("leaves it, even if every call gives up early", () =>
      forEachCase(CALLS, async ({ nodes: [home], connect }, call) => {
        home.hang();
        const client = connect();

        await expectToLeave(home, () => call(client, 300));
      }));

    it("moves a read that is waiting there", () =>
      forEachCase(READS, async ({ nodes: [home], connect }, call) => {
        home.hang();

        await call(connect());
      }));

    it("moves a read whose response has stopped halfway", () =>
      forEachCase(READS, async ({ nodes: [home], connect }, call) => {
        home.hang();
        home.respond((_, response) => response.write(" "));

        await call(connect());
      }));

    it("also uses a node that is not ready, if no other answers", () =>
      forEachCase(READS, async ({ nodes: [home, down, unready], connect }, call) => {
        const client = connect();
        home.hang();
        await down.stop();
        serve(unready, { isReady: false });

        await expectToLeave(home, () => call(client, 300));
      }));
  });

  for (const [name, keys, value, options] of [
    ["a large write", ["k"], "x".repeat(100_000), {}],
    ["writes that wait for all replicas", ["k", "l", "m"], 1, { w: "all" }],
  ] as const) {
    it(`stays at a home that passes its checks, after the timeout of ${name}`, () =>
      withNodes(async ({ nodes: [home, ...others], connect }) => {
        home.respond(() => {}, { method: "PUT" });
        const client = connect();

        for (const key of keys) {
          await rejectionOf(client.put(key, value, { ...options, timeoutMs: 500 }));
        }
        await client.get("next");

        expect(others.flatMap(callsTo)).to.deep.equal([]);
      }));
  }

  for (const [responseMs, timeoutMs] of [
    [2_500, 4_000],
    [600, 990],
  ] as const) {
    it(`gives a read all of its ${timeoutMs} ms on a node that is slow, but ready`, () =>
      withNodes(async ({ nodes, connect }) => {
        for (const node of nodes) {
          node.respond((request, response) => {
            const delayMs = request.url?.startsWith("/health/") === true ? 0 : responseMs;
            setTimeout(() => sendJson(response, { items: [] }), delayMs);
          });
        }

        await connect().list({ timeoutMs });
      }));
  }

  it("leaves a home that passes its checks, but answers no read of one key", () =>
    withNodes(async ({ nodes: [home], connect }) => {
      home.respond((request, response) => {
        if (request.url?.startsWith("/health/") === true) {
          sendJson(response, {});
        }
      });
      const client = connect();

      await expectToLeave(home, () => client.get("k", { timeoutMs: 700 }));
    }));

  it("keeps its administrative calls on an unready node that answers slowly", () =>
    withNodes(async ({ nodes: [first], connect }) => {
      serve(first, { isReady: false });
      first.respond((_, response) => setTimeout(() => sendJson(response, { ok: true }), 1_500), {
        method: "POST",
      });
      const client = connect();

      await client.join(["127.0.0.1:1"]);
      await client.join(["127.0.0.1:2"]);

      expect(callsTo(first)).to.have.length(2);
    }));

  for (const [failure, onConnection] of Object.entries({
    "never completes a handshake": (socket: Socket) => socket.resume(),
    "resets a handshake": (socket: Socket) => socket.once("data", () => socket.resetAndDestroy()),
  })) {
    it(`serves every call if its home ${failure}`, async () => {
      const home = createServer((socket) => onConnection(socket.on("error", () => {}))).unref();
      await once(home.listen(0, "127.0.0.1"), "listening");
      const homeUrl = `https://127.0.0.1:${(home.address() as AddressInfo).port}`;

      await forEachCase(CALLS, async ({ nodes: [, ...others], connect }, call) => {
        await call(connect([homeUrl, ...others.map(({ url }) => url)]), 4_500);
      }).finally(() => home.close());
    });
  }

  describe("whose calls are refused", () => {
    it("stays at a home that is ready, although a call goes to every node", () =>
      forEachCase(CALLS, async ({ nodes, connect }, call) => {
        const [home] = nodes;
        const client = connect();
        nodes.forEach((node) => serve(node, { refusal: "quorum-unavailable" }));
        await rejectionOf(call(client));
        expect(nodes.every((node) => callsTo(node).length > 0)).to.equal(true);

        nodes.forEach((node) => serve(node));
        await client.get("next");

        expect(callsTo(home).at(-1)).to.include("/kv/next");
      }));

    it("follows a call that another node has served, so that it reads its own writes", () =>
      forEachCase(WRITES, async ({ nodes: [home, standIn], connect }, call) => {
        serve(home, { refusal: "not-ready" });
        const client = connect();

        await call(client);
        await client.get("next");

        expect(callsTo(standIn).at(-1)).to.include("/kv/next");
      }));

    it("reports the answer of its home if the others hang", () =>
      withNodes(async ({ nodes: [home, ...others], connect }) => {
        serve(home, { refusal: "quorum-unavailable", isReady: false });
        others.forEach((node) => node.hang());

        const error = await rejectionOf(connect().get("k", { timeoutMs: 2_000 }));

        expect(error).to.include({ code: "quorum-unavailable" });
      }));

    it("leaves a home that is not ready", () =>
      forEachCase(CALLS, async ({ nodes: [home], connect }, call) => {
        serve(home, { refusal: "quorum-unavailable", isReady: false });
        const client = connect();

        await expectToLeave(home, () => call(client));
      }));

    for (const position of [0, 1, 2]) {
      it(`reports the answer of node ${position}, if the others are down`, () =>
        forEachCase(CALLS, async ({ nodes, connect }, call) => {
          const client = connect();
          const survivor = nodes[position] as ScriptedNode;
          serve(survivor, { refusal: "quorum-unavailable", isReady: false });
          await Promise.all(nodes.filter((node) => node !== survivor).map((node) => node.stop()));

          expect(await rejectionOf(call(client))).to.include({ code: "quorum-unavailable" });
        }));
    }
  });
});

describe("A client whose process was blocked", () => {
  /** Closes each connection soon after its response, without announcing that. */
  const SERVER = `
    const server = require("node:http").createServer((request, response) => {
      const headers = { etag: '"1"', "keep-alive": "timeout=60", "dnd-node": "a" };
      response.writeHead(200, headers).end(() => setTimeout(() => request.socket.destroy(), 100));
    });
    server.listen(0, "127.0.0.1", () => console.log(server.address().port));`;

  for (const autoBatch of [true, false]) {
    it(`sends no write on a connection that has closed meanwhile (autoBatch: ${autoBatch})`, async () => {
      const server = spawn(process.execPath, ["--eval", SERVER], { timeout: 60_000 });
      try {
        const [port] = (await once(server.stdout, "data")) as [Buffer];
        await using client = createClient({
          urls: [`http://127.0.0.1:${Number(port)}`],
          autoBatch,
        });

        for (let count = 0; count < 3; count++) {
          await client.put("k", count);
          execFileSync(process.execPath, ["--eval", "setTimeout(() => {}, 1000)"]);
        }
      } finally {
        server.kill();
      }
    });
  }
});
