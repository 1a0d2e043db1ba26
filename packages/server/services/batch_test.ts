import assert from "node:assert/strict";
import { mock } from "node:test";
import { setImmediate } from "node:timers/promises";
import { type BatchOperation, DndError } from "@dnd/api";
import { Admission, ClientRequest, type Operation } from "@dnd/replication";
import { IDLE_LIMITS } from "../_test_utils.ts";
import type { Core } from "../core/core.ts";
import { createNode } from "../node/create_node.ts";
import { runBatch } from "./batch.ts";

describe("runBatch", () => {
  const value = new Uint8Array(1024 * 1024);

  /** Runs operations such as "get a" over a scripted replicator, and lists the runs that it got. */
  async function run(
    script: string[],
    onRun: (run: string, signal: AbortSignal) => unknown,
    options?: Partial<Parameters<typeof runBatch>[3]>,
  ) {
    const runs: string[] = [];
    const executeAll = (set: Operation[][], { request }: { request: ClientRequest }) =>
      set.map(async (operations) => {
        const text = operations.map(({ op, key }) => `${op} ${key}`).join(", ");
        runs.push(text);
        await request.withinDeadline(async (signal) => onRun(text, signal));
        const result = { status: "fulfilled", value: { value, entry: {} } };
        return { results: operations.map(() => result) };
      });
    const core = {
      replicator: { coordinator: { executeAll } },
      settings: { maxValueBytes: value.length },
      failures: { report() {} },
    } as unknown as Core;
    const operations = script
      .map((text) => text.split(" "))
      .map(([op, key]) => ({ op, key }) as Operation);

    const results = await runBatch(core, operations, (operation) => operation, {
      request: new ClientRequest(),
      ...options,
    });
    return { runs, results: results.map(({ status, error }) => error?.outcome ?? status) };
  }

  it("joins the adjacent operations of one kind on a key", async () => {
    const { runs } = await run(
      ["get a", "get b", "get a", "delete a", "delete a", "touch a", "increment a", "get a"],
      () => {},
    );

    assert.deepEqual(runs, [
      "get a, get a",
      "get b",
      "delete a, delete a",
      "touch a, increment a",
      "get a",
    ]);
  });

  it("starts nothing on a key after a run has failed", async () => {
    const { results } = await run(["delete a", "touch a", "touch b"], (text) => {
      if (text === "delete a") {
        throw new DndError("storage-failed", "The disk has failed");
      }
    });

    assert.deepEqual(results, ["unknown", "not-applied", 200]);
  });

  it("reports the other keys although one ignores the deadline", async () => {
    const hang = (text: string) => text === "delete a" && new Promise(() => {});

    const { results } = await run(["delete a", "delete b"], hang, {
      request: new ClientRequest({ timeoutMs: 10 }),
    });

    assert.deepEqual(results, ["unknown", 204]);
  });

  it("keeps only the values for which there is room, and then stops reading", async () => {
    let room = 3;
    const limits = {
      admission: new Admission(IDLE_LIMITS),
      tryReserve: () => room-- > 0,
    };
    const gets = Array.from({ length: 1000 }, (_, key) => `get ${key}`);

    const { runs, results } = await run(gets, () => setImmediate(), { limits });

    assert.deepEqual(results.slice(2, 5), [200, 429, 429]);
    assert.ok(runs.length < 200);
  });

  it("withdraws its queued reads once the response is full, but not its writes", async () => {
    let disk = Promise.resolve();
    let servedCount = 0;
    const serve = async (_: string, signal: AbortSignal) => {
      await (disk = disk.then(() => setImmediate()));
      signal.throwIfAborted();
      servedCount++;
    };
    const gets = Array.from({ length: 500 }, (_, key) => `get ${key}`);

    const { results } = await run([...gets, "delete 50"], serve);

    assert.deepEqual([results[15], results[16], results[50], results[500]], [200, 413, 413, 204]);
    assert.equal(servedCount, 18);
  });

  it("refuses a whole batch if the queue of any of its operations is overloaded", async () => {
    const admission = new Admission({
      ...IDLE_LIMITS,
      isOverloadedBy: (_, { level }) => level === "all",
    });
    const limits = { admission, tryReserve: () => true };
    const options = { r: "all", w: "one", limits } as const;

    const refused = run(["delete a", "get a"], () => assert.fail("A run has started"), options);

    await assert.rejects(refused, { code: "too-many-requests", outcome: "not-applied" });
    assert.deepEqual((await run(["delete a"], () => {}, options)).results, [204]);
  });

  it("judges a large value of a batch by the queue for large requests", async () => {
    const admission = new Admission({
      ...IDLE_LIMITS,
      isOverloadedBy: (_, { bytes }) => bytes > 0,
    });
    const limits = { admission, tryReserve: () => true };
    const core = { settings: { maxValueBytes: value.length } } as Core;
    const put: Operation = { op: "put", key: "a", value };

    await assert.rejects(
      runBatch(core, [put], () => put, { request: new ClientRequest(), limits }),
      { code: "too-many-requests" },
    );
  });

  it("starts no run once the caller has left", async () => {
    let hasLeft = false;
    const limits = {
      admission: new Admission(IDLE_LIMITS),
      tryReserve: () => true,
    };
    const client = { hasBackpressure: false, hasLeft: () => hasLeft };
    const request = new ClientRequest<never>({ client });

    const { runs } = await run(["touch a", "delete a"], () => (hasLeft = true), {
      request,
      limits,
    });

    assert.deepEqual(runs, ["touch a"]);
  });
});

describe("DndNode.batch", () => {
  afterEach(() => mock.reset());

  for (const op of ["touch", "get"] as const) {
    it(`does not process a document for each patch and ${op} once its response is full`, async () => {
      await using node = await createNode({ ephemeral: true });
      const text = "x".repeat(900_000);
      await node.put("a", { text });
      const operations = Array.from({ length: 300 }, (_, index): BatchOperation[] => [
        { op: "patch", key: "a", value: { [index]: index } },
        { op, key: "a" },
      ]);
      const parses = mock.method(JSON, "parse").mock;

      const results = await node.batch(operations.flat(), { timeoutMs: 60_000 });

      const count = parses.calls.filter((call) => call.arguments[0].length > text.length).length;
      assert.ok(count < 60, `parsed ${count} times`);
      assert.equal(results.filter(({ error }, index) => index % 2 === 0 && !error).length, 300);
      assert.equal(Object.keys((await node.get<object>("a")) ?? {}).length, 301);
    });
  }

  it("parses a document once for any number of refused patches", async () => {
    await using node = await createNode({ ephemeral: true });
    const text = "x".repeat(2 ** 20 - 20);
    await node.put("a", { text });
    const tooLarge = { op: "patch", key: "a", value: { more: "x".repeat(100) } } as const;
    const parses = mock.method(JSON, "parse").mock;

    const results = await node.batch(
      [...Array.from({ length: 500 }, () => tooLarge), { ...tooLarge, value: { text: 1 } }],
      { timeoutMs: 60_000 },
    );

    // A busy machine may split the patches over a few rounds.
    const count = parses.calls.filter((call) => call.arguments[0].length > text.length).length;
    assert.ok(count < 20, `parsed ${count} times`);
    assert.equal(results.filter(({ error }) => error?.code === "value-too-large").length, 500);
    assert.deepEqual(results.at(-1)?.value, { text: 1 });
  });

  it("applies more bytes of patches than the queue of their key holds", async () => {
    await using node = await createNode({ ephemeral: true });
    const patch = { op: "patch", key: "a", value: { text: "x".repeat(1_000_000) } } as const;
    const patches = Array.from({ length: 80 }, () => patch);

    const results = await node.batch(patches, { timeoutMs: 60_000 });

    assert.deepEqual(new Set(results.map(({ status }) => status)), new Set([200]));
  });

  it("reports malformed operations as not applied, and runs the rest", async () => {
    await using node = await createNode({ ephemeral: true });
    const operations = [
      { op: "remove", key: "a" },
      { op: "modify", key: "a" },
      { op: "delete", key: 5 },
      { op: "put", key: "a", value: 1 },
    ] as unknown as BatchOperation[];

    const results = await node.batch(operations);

    assert.deepEqual(
      results.map(({ status, error }) => [status, error?.code, error?.outcome]),
      [
        [400, "invalid-argument", "not-applied"],
        [400, "invalid-argument", "not-applied"],
        [400, "invalid-key", "not-applied"],
        [200, undefined, undefined],
      ],
    );
  });
});
