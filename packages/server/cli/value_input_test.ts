import { writeFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { expect } from "chai";
import { useNode } from "../http/_test_utils.ts";
import {
  type CommandResult,
  runInProcess,
  spawnShell,
  useTemporaryDirectory,
} from "./_test_utils.ts";

describe("The input of dnd put", () => {
  const api = useNode();
  const directory = useTemporaryDirectory();

  beforeEach(() => api.node.put("kept", "old"));

  function withFile(
    command: string,
    content: string | Uint8Array,
    name = "value",
  ): ReturnType<typeof runInProcess> {
    const file = join(directory(), name);
    writeFileSync(file, content);
    return runInProcess(`${command} --file ${file} --url ${api.address}`);
  }

  it("is JSON after a byte order mark", async () => {
    await withFile("put limits", '\ufeff{"limit": 3}');

    expect(await api.node.get("limits")).to.deep.equal({ limit: 3 });
  });

  it("is refused if it is text in another encoding", async () => {
    const utf16 = ['\ufeff{"limit": 3}', '{"limit": 3}', '["Müller"]'].flatMap((text) => [
      Buffer.from(text, "utf16le"),
      Buffer.from(text, "utf16le").swap16(),
    ]);
    for (const bytes of [...utf16, Buffer.from('{"name": "Müller"}', "latin1")]) {
      const { exitCode, stderr } = await withFile("put kept", bytes);

      expect(exitCode).to.equal(2);
      expect(stderr).to.include("not valid UTF-8");
    }
    expect(await api.node.get("kept")).to.equal("old");
  });

  it("is refused if it is meant as JSON, but malformed", async () => {
    expect(await withFile("put kept", '{"limit": 3,}')).to.include({ exitCode: 2 });
    expect(await withFile("put kept", "// limits\n[3]", "a.json")).to.include({ exitCode: 2 });
    expect(await withFile("put kept", "", "a.json")).to.include({ exitCode: 2 });
    expect(await api.node.get("kept")).to.equal("old");
  });

  it("is text if it has lines of JSON, or only starts with a bracket", async () => {
    for (const text of ['{"a": 1}\n{"a": 2}\n', "[INFO] started", "{{name}}"]) {
      await withFile("put text", text);

      expect(await api.node.get("text")).to.equal(text);
    }
  });

  it("stays bytes if it is binary, or has a type", async () => {
    const [png, utf16] = [Uint8Array.of(137, 80, 78, 71), Uint8Array.of(255, 254, 97, 0)];
    await withFile("put png", png);
    await withFile("put utf16 --type application/octet-stream", utf16);

    expect([await api.node.get("png"), await api.node.get("utf16")]).to.deep.equal([png, utf16]);
  });

  it("is text if it only looks like a number", async () => {
    await withFile("put commit", "12e3456");

    expect(await api.node.get("commit")).to.equal("12e3456");
  });

  describe("in a shell", () => {
    before(function () {
      if (process.platform !== "linux") {
        this.skip();
      }
    });

    function shell(script: string): Promise<CommandResult> {
      return spawnShell(script, { url: api.address, cwd: directory() }).result;
    }

    it("is never the rest of a loop's input, or nothing", async () => {
      const loop = "while read k v; do dnd put $k $v; done";

      await Promise.all([
        shell(`printf 'kept\\npiped 1\\n' | ${loop}`),
        shell(`printf 'kept\\nfiled 2\\n' > lines; ${loop} < lines`),
        shell("false | dnd put kept -"),
      ]);

      const values = await Promise.all(["kept", "piped", "filed"].map((key) => api.node.get(key)));
      expect(values).to.deep.equal(["old", 1, 2]);
    });

    it("may be a pipe, a file or an empty argument", async () => {
      await Promise.all([
        shell('printf 1 | "$0" "$program" put a'),
        shell("printf 2 > two; dnd put b < two"),
        shell("printf 3 | { dnd put c -; true; }"),
        shell("dnd put d ''"),
      ]);

      const values = await Promise.all([..."abcd"].map((key) => api.node.get(key)));
      expect(values).to.deep.equal([1, 2, 3, ""]);
    });

    it("has no key in Windows-1252, but may have one with a replacement character", async () => {
      const [refused] = await Promise.all([
        shell(`unset npm_config_user_agent; dnd put "$(printf 'M\\374ller')" 1`),
        shell("unset npm_config_user_agent; dnd put M\ufffd 1"),
      ]);

      expect(refused).to.include({ exitCode: 2 });
      expect(refused.stderr).to.include("not valid UTF-8");
      const { items } = await api.node.list({ prefix: "M" });
      expect(items.map(({ key }) => key)).to.deep.equal(["M\ufffd"]);
    });

    it("has no key whose bytes npx has already replaced", async () => {
      const result = await shell("export npm_config_user_agent=npm/10; dnd put N\ufffd 1");

      expect(result).to.include({ exitCode: 2 });
      expect(await api.node.get("N\ufffd")).to.equal(undefined);
    });
  });
});
