import { chmod, mkdir, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "chai";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";
import { type NodeOptions, resolveNodeOptions } from "../options.ts";
import { createNode } from "./create_node.ts";
import { findLocalExposure } from "./local_exposure.ts";

describe("findLocalExposure", () => {
  const directory = useTemporaryDirectory();
  const warningsFor = (options: NodeOptions) =>
    findLocalExposure(resolveNodeOptions({ ephemeral: options.dataDir === undefined, ...options }));

  it("warns of tokens with an insecure peer port", async () => {
    const options = { tokenFile: "tokens", insecure: true };

    expect(String(await warningsFor(options))).to.include("--key-file");
    expect(await warningsFor({ ...options, keyFile: "keys" })).to.deep.equal([]);
    expect(await warningsFor({ tokenFile: "tokens" })).to.deep.equal([]);
  });

  it("warns of a secret that all users can read", async () => {
    const keyFile = join(directory(), "keys");
    await writeFile(keyFile, "", { mode: 0o640 });
    expect(await warningsFor({ keyFile })).to.deep.equal([]);

    await chmod(keyFile, 0o644);
    expect(String(await warningsFor({ keyFile }))).to.include(keyFile);
  });

  it("finds nothing in the new data of an embedded node, even in existing directories", async () => {
    const dataDir = join(directory(), "data");
    await mkdir(join(dataDir, "map"), { recursive: true, mode: 0o755 });

    await (await createNode({ dataDir })).close();

    expect(await warningsFor({ dataDir })).to.deep.equal([]);
    expect((await stat(join(dataDir, "node.json"))).mode & 0o777).to.equal(0o600);
  });
});
