import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import type { ServerResponse } from "node:http";
import { join } from "node:path";
import { createClient } from "@dnd/client";
import { expect } from "chai";
import { createNode } from "../../node/create_node.ts";
import type { DndNode } from "../../node/dnd_node.ts";
import {
  type DndProcess,
  runDnd,
  spawnDnd,
  startStubServer,
  type StubServer,
  useTemporaryDirectory,
} from "../_test_utils.ts";

/** More keys than the client imports in one request. */
const KEY_COUNT = 1200;

describe("backup and restore", () => {
  const suiteDirectory = useTemporaryDirectory();
  let node: DndNode;
  let url: string;
  /** A complete export of the node: a header, the entries and a trailer. */
  let exportLines: string[];
  let directory: string;
  let file: string;

  before(async () => {
    node = await createNode({ ephemeral: true, http: {} });
    await node.ready();
    url = `http://${node.httpAddress}`;

    await node.import(Array.from({ length: KEY_COUNT }, (_, n) => `{"key":"k${n}","value":"1"}`));
    const response = await fetch(`${url}/export`);
    exportLines = (await response.text()).trimEnd().split("\n");
  });

  after(() => node.close());

  beforeEach(() => {
    directory = mkdtempSync(join(suiteDirectory(), "test-"));
    file = join(directory, "backup.ndjson");
  });

  describe("dnd export", () => {
    it("writes the same file as GET /export", async () => {
      const result = await runDnd("export", file, "--url", url);

      expect(result).to.include({ exitCode: 0, stderr: `Exported ${KEY_COUNT} entries\n` });
      expect(readFileSync(file, "utf8")).to.equal(`${exportLines.join("\n")}\n`);
      expect(readdirSync(directory)).to.deep.equal(["backup.ndjson"]);
    });

    it("exits with 1 if its output pipe is closed", async () => {
      const { child, result } = spawnDnd("export", "--url", url);
      child.stdout.destroy();

      expect(await result).to.include({ exitCode: 1 });
    });
  });

  describe("dnd export, stalled after a few lines", () => {
    let server: StubServer;
    let command: DndProcess;
    let response: ServerResponse;

    beforeEach(async () => {
      let onRequest: (response: ServerResponse) => void;
      const requested = new Promise<ServerResponse>((resolve) => (onRequest = resolve));
      server = await startStubServer((_request, response) => onRequest(response));

      // With --prefix, the export is the command's only request.
      command = spawnDnd("export", file, "--prefix", "k", "--url", server.address);
      response = await requested;
      response.write(`${exportLines.slice(0, 5).join("\n")}\n`);
    });

    afterEach(() => server.close());

    it("leaves no file after SIGINT", async () => {
      command.child.kill("SIGINT");

      expect(await command.result).not.to.include({ exitCode: 0 });
      expect(readdirSync(directory)).to.deep.equal([]);
    });

    it("leaves only the temporary file after SIGKILL", async () => {
      command.child.kill("SIGKILL");

      expect(await command.result).not.to.include({ exitCode: 0 });
      expect(readdirSync(directory).join()).to.match(/^backup\.ndjson\.\w+\.partial$/);
    });

    it("fails and leaves no file if the response ends without a trailer", async () => {
      response.end();

      expect(await command.result).not.to.include({ exitCode: 0 });
      expect(readdirSync(directory)).to.deep.equal([]);
    });

    it("fails and leaves no file if the connection breaks @slow", async () => {
      response.destroy();

      expect(await command.result).not.to.include({ exitCode: 0 });
      expect(readdirSync(directory)).to.deep.equal([]);
    });
  });

  describe("dnd import", () => {
    beforeEach(() => node.delete("k0"));

    it("restores the entries of an export", async () => {
      writeFileSync(file, exportLines.join("\n"));

      const result = await runDnd("import", file, "--url", url);

      expect(result).to.include({ exitCode: 0, stdout: `Imported ${KEY_COUNT} entries\n` });
      expect(await node.get("k0")).not.to.equal(undefined);
    });

    it("imports nothing from a truncated file", async () => {
      writeFileSync(file, exportLines.slice(0, KEY_COUNT).join("\n"));

      expect(await runDnd("import", file, "--url", url)).to.include({ exitCode: 2 });
      expect(await node.get("k0")).to.equal(undefined);
    });

    it("rejects an empty file", async () => {
      writeFileSync(file, "");

      expect(await runDnd("import", file, "--url", url)).to.include({ exitCode: 2 });
    });
  });

  /** The other ways to import. Each resolves to the result or to the error. */
  const importers: Record<string, (lines: string[]) => Promise<unknown>> = {
    "DndNode.import()": (lines) => node.import(lines).catch((error: unknown) => error),
    "Client.import()": (lines) => {
      const client = createClient({ urls: [url] });
      return client.import(lines).catch((error: unknown) => error);
    },
    "POST /import": async (lines) => {
      const response = await fetch(`${url}/import`, { method: "POST", body: lines.join("\n") });
      return (await response.json()) as unknown;
    },
  };

  for (const [name, importLines] of Object.entries(importers)) {
    describe(name, () => {
      it("rejects a short, incomplete export as not applied", async () => {
        const head = exportLines.slice(0, 3);
        const tail = exportLines.slice(-3);
        const inputs = {
          "only the header": exportLines.slice(0, 1),
          "cut in the middle of a line": [...head, '{"key":"k'],
          "cut, then followed by another export": [...head, ...exportLines],
          "middle missing": [...head, ...tail],
          "header missing": tail,
        };

        for (const [defect, lines] of Object.entries(inputs)) {
          const error = await importLines(lines);
          expect(error, defect).to.include({ code: "invalid-argument", outcome: "not-applied" });
        }
      });

      it("rejects a long export without a trailer as partially applied", async () => {
        const error = await importLines(exportLines.slice(0, -1));

        expect(error).to.include({ code: "invalid-argument", outcome: "partial" });
      });

      it("accepts concatenated exports and hand-written lines", async () => {
        const handWritten = '{"key":"dnd","value":"1"}';

        const result = await importLines([...exportLines, handWritten, "", ...exportLines]);

        expect(result).to.deep.equal({ imported: 2 * KEY_COUNT + 1, failed: [] });
      });
    });
  }
});
