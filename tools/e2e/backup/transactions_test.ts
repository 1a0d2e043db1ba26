import { join } from "node:path";
import { type NodeProcess, startCluster, waitUntil } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys } from "../support/steps.ts";
import { snapshot, useDirectory } from "./_test_utils.ts";

const ACCOUNTS = generateKeys(20).map((name) => `accounts/${name}`);
const DELETED = generateKeys(20).map((name) => `deleted/${name}`);

describe("Snapshots of two replica groups under transfers", function () {
  const { define } = useNodeProcesses(this);
  const directory = useDirectory(this);
  const [red, blue] = ["red", "blue"].map((group) =>
    define(group, { flags: ["--replicas=1", `--group=${group}`] }),
  ) as [NodeProcess, NodeProcess];
  const fileOf = ({ name }: NodeProcess) => join(directory, `${name}.tar`);
  const save = (node: NodeProcess) =>
    snapshot("save", fileOf(node), "--partial", `--url=${node.url}`);

  it("restore each transfer whole, and no key that was deleted after its transaction", async () => {
    await startCluster([red, blue]);
    await red.client.transaction(DELETED.map((key) => ({ op: "put", key, value: 1 })));
    await Promise.all(DELETED.map((key) => red.client.delete(key)));

    let transferCount = 0;
    let isStopped = false;
    const tellers = [red, blue].map(async ({ client }) => {
      for (; !isStopped; transferCount++) {
        const [from = "", to = ""] = ACCOUNTS.toSorted(() => Math.random() - 0.5);
        const by = 1 + Math.floor(Math.random() * 1_000_000);
        await client.transaction([
          { op: "increment", key: from, by: -by },
          { op: "increment", key: to, by },
        ]);
      }
    });
    try {
      await save(red);
      const countAtFirst = transferCount;
      await waitUntil("more transfers are made", () => transferCount > countAtFirst + 20);
      await save(blue);
    } finally {
      isStopped = true;
      await Promise.all(tellers);
    }

    const restored = define("restored");
    await snapshot("restore", fileOf(red), fileOf(blue), `--data-dir=${restored.dataDir}`);
    await startCluster([restored]);
    const read = (keys: string[]) =>
      Promise.all(keys.map((key) => restored.client.get<number>(key)));
    const balances = (await read(ACCOUNTS)).flatMap((balance) => balance ?? []);
    expect(balances).to.have.length.above(2);
    expect(balances.reduce((sum, balance) => sum + balance)).to.equal(0);
    expect(await read(DELETED)).to.deep.equal(DELETED.map(() => undefined));
  });
});
