import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "chai";
import { waitUntil } from "../../_test_utils.ts";
import { useNode } from "../../http/_test_utils.ts";
import { type CommandResult, runDnd, spawnShell } from "../_test_utils.ts";

const JSON_TEXT = { contentType: "application/json" };

describe("key-value commands", () => {
  const api = useNode();

  function dnd(...args: string[]): Promise<CommandResult> {
    return runDnd(...args, "--url", `http://${api.address}`);
  }

  it("put stores a JSON argument as JSON", async () => {
    const result = await dnd("put", "user/1", '{"name":"Jack"}');

    expect(result).to.deep.equal({ exitCode: 0, stdout: "", stderr: "" });
    expect(await api.node.get("user/1")).to.deep.equal({ name: "Jack" });
  });

  it("get prints exactly the stored bytes", async () => {
    await api.node.put("user/2", { name: "Jill" });

    const result = await dnd("get", "user/2");

    expect(result).to.deep.equal({ exitCode: 0, stdout: '{"name":"Jill"}', stderr: "" });
  });

  it("get exits with 1 if the key does not exist", async () => {
    const result = await dnd("get", "missing");

    expect(result).to.include({ exitCode: 1, stdout: "" });
    expect(result.stderr).to.include('"missing"');
  });

  it("writes only if --if-match or --if-absent holds", async () => {
    expect(await dnd("put", "cas", "{}", "--if-absent")).to.include({ exitCode: 0 });
    const version = String((await api.node.entry("cas"))?.version);
    await api.node.put("cas", { n: 1 });

    const refused = await Promise.all([
      dnd("put", "cas", "2", "--if-absent"),
      dnd("patch", "cas", '{"n":2}', "--if-match", version),
      dnd("incr", "absent", "--if-match", version),
      dnd("touch", "cas", "--ttl", "1h", "--if-match", version),
      dnd("del", "cas", "--if-match", version),
      dnd("put", "cas", "2", "--if-match", ""),
      dnd("del", "cas", "--prefix", "--if-match", version),
    ]);
    expect(refused.map(({ exitCode }) => exitCode)).to.deep.equal([1, 1, 1, 1, 1, 2, 2]);

    const entry = await api.node.entry("cas");
    expect(entry?.value).to.deep.equal({ n: 1 });
    expect(await dnd("del", "cas", "--if-match", `"${entry?.version}"`)).to.include({
      exitCode: 0,
    });
  });

  it("transaction prints a line for each operation, and keeps every digit", async () => {
    const result = await dnd(
      "transaction",
      `[{"op": "put", "key": "t/a", "value": [1.10]}, {"op": "get", "key": "t/a"},
        {"op": "patch", "key": "t/b", "value": {"id": 9007199254740993}}, {"op": "get", "key": "t/c"}]`,
    );

    expect(result.stdout.split("\n")).to.deep.equal([
      "200  put        t/a",
      "200  get        t/a  [1.10]",
      '200  patch      t/b  {"id":9007199254740993}',
      "404  get        t/c",
      "",
    ]);
  });

  it("transaction applies nothing if an operation fails or is malformed", async () => {
    const run = (failing: unknown) => {
      const ops = [{ op: "put", key: "t/refused", value: 1 }, failing];
      return dnd("transaction", JSON.stringify({ ops }), "--json");
    };

    const [failed, malformed] = await Promise.all([
      run({ op: "check", key: "t/absent", ifMatch: "*" }),
      run(null),
    ]);

    expect([failed.exitCode, malformed.exitCode]).to.deep.equal([1, 2]);
    expect(JSON.parse(failed.stderr)).to.include({ code: "precondition-failed", index: 1 });
    expect(await api.node.get("t/refused")).to.equal(undefined);
  });

  it("touch sets and removes the time to live of an existing key", async () => {
    await api.node.put("session", 1);

    await dnd("touch", "session", "--ttl", "1h30m");
    expect(await api.node.entry("session")).to.have.property("expiresAt");
    await dnd("touch", "session");
    expect(await api.node.entry("session")).not.to.have.property("expiresAt");
    expect(await dnd("touch", "missing")).to.include({ exitCode: 1 });
  });

  it("ls --values prints each key and its exact value on one line", async () => {
    await api.node.put("v/id", "[9007199254740993]", JSON_TEXT);
    await api.node.put("v/price", '{\n  "b": 1.10,\n  "1": 1e3\n}', JSON_TEXT);
    await api.node.put("v/text", "a b");

    const { stdout } = await dnd("ls", "v/", "--values");

    expect(stdout).to.equal('v/id\t[9007199254740993]\nv/price\t{"b":1.10,"1":1e3}\nv/text\ta b\n');
  });

  it("--json keeps the spelling of numbers", async () => {
    await api.node.put("price", "[1.10]", JSON_TEXT);

    const results = await Promise.all([
      dnd("get", "price", "--json"),
      dnd("ls", "price", "--values", "--json"),
    ]);

    results.forEach(({ stdout }) => expect(stdout).to.include('"value":[1.10]}'));
  });

  /** Changes a key until `outcome` settles, because a watch does not say when it has started. */
  async function writeUntil<T>(outcome: Promise<T>, value = "1"): Promise<T> {
    do {
      await api.node.put("w/1", value, JSON_TEXT);
    } while (!(await Promise.race([outcome, sleep(100)])));
    return outcome;
  }

  it("watch prints values as they are stored, and ends once it finds its reader gone", async () => {
    const value = '{"id":1234567890123456789,"price":1.10,"hash":12e3456}';
    const { result } = spawnShell("dnd watch w/ | head -1", { url: api.address });

    expect(await writeUntil(result, value)).to.deep.equal({
      exitCode: 0,
      stdout: `put     w/1  ${value}\n`,
      stderr: "",
    });
  });

  it("watch closes its output when it is killed, before its parent has reaped it", async () => {
    // The parent of dnd becomes `sleep`, which reaps nothing.
    const parent = `"$0" "$program" watch w/ & echo $! $$ >&2; exec sleep 600 >&- 2>&-`;
    const script = `sh -c 'program=$1; ${parent}' "$0" "$program" | { cat; echo closed; }`;
    const { child, result } = spawnShell(script, { url: api.address });
    const [ids] = (await once(child.stderr, "data")) as [string];
    const [watchId, parentId] = ids.split(" ").map(Number) as [number, number];
    let output = "";
    child.stdout.on("data", (chunk: string) => (output += chunk));

    try {
      await writeUntil(once(child.stdout, "data"));
      process.kill(watchId, "SIGTERM");
      await waitUntil("the output is closed", () => output.endsWith("closed\n"));
    } finally {
      process.kill(parentId);
    }
    await result;
  });

  it("watch ends on SIGTERM as the first process of a container", async function () {
    const unshare = ["--map-root-user", "--pid", "--fork", "--kill-child"];
    if (spawnSync("unshare", [...unshare, "true"]).status !== 0) {
      this.skip();
    }
    const script = `exec unshare ${unshare.join(" ")} "$0" "$program" watch w/`;
    const { child, result } = spawnShell(script, { url: api.address });

    try {
      await writeUntil(once(child.stdout, "data"));
      const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, "latin1");
      process.kill(Number(children), "SIGTERM");
      await waitUntil("the watch has ended", () => child.exitCode !== null);
    } finally {
      child.kill("SIGKILL");
    }
    expect(await result).to.include({ exitCode: 143 });
  });

  it("incr fails instead of crossing a bound", async () => {
    const add = (by: string) => dnd("incr", "seats", by, "--min", "-2", "--max", "2");

    expect(await add("-2")).to.include({ exitCode: 0, stdout: "-2\n" });
    for (const by of ["-1", "5"]) {
      const { exitCode, stderr } = await add(by);
      expect(exitCode).to.equal(1);
      expect(stderr).to.include(`adding ${by} to -2`);
    }
  });

  it("incr prints the new number, and accepts a negative amount", async () => {
    expect(await dnd("incr", "stock")).to.include({ exitCode: 0, stdout: "1\n" });
    expect(await dnd("incr", "stock", "-3")).to.include({ stdout: "-2\n" });
    expect(await dnd("incr", "stock", "--by", "-3")).to.include({ stdout: "-5\n" });
  });

  it("patch prints the new document with its exact numbers", async () => {
    const result = await dnd("patch", "order", '{"id":9007199254740993}', "--consistency", "all");

    expect(result).to.include({ exitCode: 0, stdout: '{"id":9007199254740993}\n' });
  });

  it("passes --consistency to the node", async () => {
    const result = await dnd("get", "missing", "--consistency", "2");

    expect(result.stderr).to.include("Cannot require 2 replicas");
  });

  it("ls prints one key per line to a pipe", async () => {
    await api.node.put("cart/1", "apples");
    await api.node.put("cart/2", "pears");

    expect(await dnd("ls", "cart/")).to.include({ exitCode: 0, stdout: "cart/1\ncart/2\n" });
  });

  it("ls stops after --limit keys", async () => {
    await Promise.all([1, 2, 3].map((id) => api.node.put(`top/${id}`, id)));

    const [newest, empty] = await Promise.all([
      dnd("ls", "top/", "--reverse", "--limit", "2"),
      dnd("ls", "top/", "--limit", ""),
    ]);

    expect(newest).to.include({ exitCode: 0, stdout: "top/3\ntop/2\n" });
    expect(empty.stderr).to.include("Expected a number of keys");
  });

  it("del deletes a key", async () => {
    await api.node.put("session/1", "token");

    const result = await dnd("del", "session/1");

    expect(result).to.deep.equal({ exitCode: 0, stdout: "", stderr: "" });
    expect(await api.node.get("session/1")).to.equal(undefined);
  });
});
