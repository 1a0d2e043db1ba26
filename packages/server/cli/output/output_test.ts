import { writeFileSync } from "node:fs";
import { request as httpRequest } from "node:http";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DEGRADED_HEADER } from "@dnd/api";
import { expect } from "chai";
import { TEST_TIMEOUT_MS } from "../../_test_utils.ts";
import { useNode } from "../../http/_test_utils.ts";
import {
  runDnd,
  runOnTerminal,
  startStubServer,
  type StubServer,
  useTemporaryDirectory,
} from "../_test_utils.ts";

/** Escape, delete, the one-byte CSI, a line separator, and three bidirectional controls. */
const CONTROLS = [..."\u001b\u007f\u009b\u2028\u202e\u2066\u061c"];
const HOSTILE = `a\\${CONTROLS.join("")}z`;

const controlsIn = (text: string) => CONTROLS.filter((control) => text.includes(control));

describe("Control characters in the output of the command line", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const api = useNode();
  const directory = useTemporaryDirectory();

  beforeEach(() => api.node.put(HOSTILE, { text: HOSTILE }));

  async function dnd(...args: string[]): Promise<string> {
    const { stdout, stderr } = await runDnd(...args, "--url", `http://${api.address}`);
    expect(controlsIn(stdout + stderr), args[0]).to.deep.equal([]);
    return stdout + stderr;
  }

  it("are escaped in tables, lists and errors", async () => {
    const file = join(directory(), "invalid.ndjson");
    writeFileSync(file, `${JSON.stringify({ key: HOSTILE.repeat(200), value: "1" })}\n`);

    const outputs = await Promise.all([
      dnd("top"),
      dnd("list"),
      dnd("get", `${HOSTILE}/absent`),
      dnd("import", file),
    ]);

    outputs.forEach((output) => expect(output).to.include("\\u202e"));
  });

  it("are escaped in JSON, which still has the same value", async () => {
    const outputs = await Promise.all([
      dnd("top", "--json"),
      dnd("patch", HOSTILE, "{}"),
      dnd("get", `${HOSTILE}/absent`, "--json"),
    ]);

    const [top, patched, error] = outputs.map((output) => JSON.parse(output) as unknown);
    expect(top).to.have.nested.property("writes[0].key", HOSTILE);
    expect(patched).to.deep.equal({ text: HOSTILE });
    expect(error).to.include({ code: "not-found" });
  });

  it("are escaped in an export only if it goes to a terminal", async () => {
    const args = ["export", "--url", `http://${api.address}`];

    const [piped, shown] = await Promise.all([runDnd(...args), runOnTerminal(...args)]);

    expect(piped.stdout).to.include("\u202e");
    expect(controlsIn(shown.stdout)).to.deep.equal([]);

    const file = join(directory(), "export.ndjson");
    writeFileSync(file, shown.stdout);
    expect(await dnd("import", file, "--dry-run")).to.equal("Would import 1 entry\n");
  });

  it("are escaped in a value only if it goes to a terminal", async () => {
    const value = `first\n\t${HOSTILE}`;
    await api.node.put("text", value);
    const args = ["get", "text", "--url", `http://${api.address}`];

    const [piped, shown] = await Promise.all([runDnd(...args), runOnTerminal(...args)]);

    await api.node.delete("text");
    expect(piped.stdout).to.equal(value);
    expect(shown.stdout).to.match(/^first\n\ta/);
    expect(controlsIn(shown.stdout)).to.deep.equal([]);
  });
});

describe("A terminal that merges standard output and standard error", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const api = useNode();
  const directory = useTemporaryDirectory();
  let slowNode: StubServer;

  // Forwards to the node, slowly enough for a progress bar, and calls every answer degraded.
  before(async () => {
    await api.node.put("a", 1);
    slowNode = await startStubServer((request, response) => {
      const { url: path, method, headers } = request;
      void sleep(300).then(() => {
        const forwarded = httpRequest(`http://${api.address}${path}`, { method, headers });
        request.pipe(forwarded).on("response", (answer) => {
          const marked = { ...answer.headers, [DEGRADED_HEADER]: "true" };
          answer.pipe(response.writeHead(Number(answer.statusCode), marked));
        });
      });
    });
  });
  after(() => slowNode.close());

  async function shown(...args: string[]): Promise<string> {
    return (await runOnTerminal(...args, "--url", slowNode.address)).stdout;
  }

  it("shows progress only if the command prints no data", async () => {
    const file = (name: string) => join(directory(), name);
    const [toFile, exported, saved] = await Promise.all([
      shown("export", file("export.ndjson")),
      shown("export", "--prefix", "a"),
      shown("snapshot", "save", file("snapshot.tar"), "--json"),
    ]);

    expect(toFile).to.include("entries  ");
    expect(exported).to.equal(
      (await runDnd("export", "--prefix", "a", "--url", api.address)).stdout,
    );
    expect(JSON.parse(saved)).to.have.property("partitions");
  });

  it("gets a degraded answer as JSON that says so, and that can be imported", async () => {
    const [value, listed, empty] = await Promise.all([
      shown("get", "a", "--json"),
      shown("ls", "a", "--values", "--json"),
      shown("ls", "absent", "--json"),
    ]);

    expect(JSON.parse(value)).to.include({ value: 1, degraded: true });
    expect(JSON.parse(listed)).to.include({ value: 1, degraded: true });
    expect(empty).to.include("Warning: The answer is degraded");

    const file = join(directory(), "list.ndjson");
    writeFileSync(file, listed);
    expect(await runDnd("import", file, "--dry-run")).to.include({ exitCode: 0 });
  });

  it("gets no damaged copy of a binary value", async () => {
    await api.node.put("image", Uint8Array.of(137, 80, 78, 71));

    const { exitCode, stdout } = await runOnTerminal("get", "image", "--url", api.address);

    expect(exitCode).to.equal(2);
    expect(stdout).to.include("4 bytes of binary data");
  });
});
