import { randomBytes } from "node:crypto";
import { rmSync, writeFileSync } from "node:fs";
import { expect } from "chai";
import { temporaryPath } from "../support/fixtures.ts";
import { LargeCluster, outcomeOf, resumeDownload } from "./_test_utils.ts";

describe("A large single node that grows, with an encrypted peer port", function () {
  const cluster = new LargeCluster(this);
  const keyFile = temporaryPath();
  const define = (name: string) => cluster.define(name, { flags: [`--key-file=${keyFile}`] });
  const first = define("a");
  const pair = [define("b"), define("c")];
  const fourth = define("d");

  before(async () => {
    writeFileSync(keyFile, randomBytes(32).toString("base64"), { mode: 0o600 });
    await cluster.start(first);
  });
  after(() => rmSync(keyFile));

  it("sends its files to two nodes at once", async () => {
    await Promise.all(pair.map((node) => cluster.startDownload(node, [first])));
    await cluster.changeKeys(first);

    pair.forEach(resumeDownload);

    for (const node of pair) {
      expect(await outcomeOf(node)).to.equal("installed");
      await cluster.expectFilled(node);
    }
  });

  it("gives a fourth node only its own partitions of a snapshot", async () => {
    await cluster.changeKeys(await cluster.startDownload(fourth));

    resumeDownload(fourth);

    expect(await outcomeOf(fourth)).to.equal("installed");
    await cluster.expectFilled(fourth);
  });
});
