// A failed node recovers only after transfers have succeeded without it. The test therefore needs
// no limit on time: a call that waits for that node fails at its own timeout.
import { type Client, createClient } from "@dnd/client";
import {
  GENEROUS_TIMEOUT,
  type NodeProcess,
  startCluster,
  waitUntil,
  waitUntilSettled,
} from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const OPENING_BALANCE = 1_000;

/** How many more transfers each teller makes before, during and after a fault. */
const TRANSFERS_PER_PHASE = 5;

interface Bank {
  accounts: string[];
  transfer: (client: Client, from: string, to: string) => Promise<unknown>;
}

/** They share no account, because increments without a pause would leave `transact()` no chance. */
const BANKS: Bank[] = [
  {
    accounts: ["alice", "bob", "carol"],
    transfer: (client, from, to) =>
      client.transaction([
        { op: "increment", key: from, by: -1 },
        { op: "increment", key: to },
      ]),
  },
  {
    accounts: ["dave", "erin", "frank"],
    transfer: (client, from, to) =>
      client.transact(async (tx) => {
        const [source = 0, target = 0] = await Promise.all([
          tx.get<number>(from),
          tx.get<number>(to),
        ]);
        tx.put(from, source - 1);
        tx.put(to, target + 1);
      }),
  },
];

const ACCOUNTS = BANKS.flatMap(({ accounts }) => accounts);

describe("Concurrent transfers through three nodes", function () {
  const { define } = useNodeProcesses(this);
  const nodes = ["a", "b", "c"].map((name) => define(name));
  const [victim] = nodes as [NodeProcess];

  async function readBalances(client: Client): Promise<number[]> {
    const results = await client.transaction<number>(ACCOUNTS.map((key) => ({ op: "get", key })));
    return results.map(({ item }) => item?.value ?? NaN);
  }

  before(() => startCluster(nodes));

  for (const [fault, strike, recover] of [
    ["crashes", () => victim.kill(), () => victim.start()],
    ["hangs @slow", () => victim.pause(), () => victim.resume()],
  ] as const) {
    it(`all succeed, once and whole, while their clients' first node ${fault}`, async () => {
      const urls = nodes.map(({ url }) => url);
      await using client = createClient({ urls, inOrder: true, ...GENEROUS_TIMEOUT });
      await client.transaction(ACCOUNTS.map((key) => ({ op: "put", key, value: OPENING_BALANCE })));
      const expected = new Map(ACCOUNTS.map((key) => [key, OPENING_BALANCE]));
      const totals = new Set<number>();
      const failures: string[] = [];
      let isStopped = false;

      const teller =
        ({ accounts, transfer }: Bank) =>
        async () => {
          const [from = "", to = ""] = accounts.toSorted(() => Math.random() - 0.5);
          await transfer(client, from, to);
          expected.set(from, (expected.get(from) ?? NaN) - 1);
          expected.set(to, (expected.get(to) ?? NaN) + 1);
        };
      const audit = async () => {
        totals.add((await readBalances(client)).reduce((sum, balance) => sum + balance));
      };
      const workers = [...[...BANKS, ...BANKS].map(teller), audit].map((step) => ({
        step,
        count: 0,
      }));
      const running = workers.map(async (worker) => {
        for (; !isStopped; worker.count++) {
          await worker.step().catch((error: Error) => failures.push(error.message));
        }
      });
      const awaitProgress = () => {
        const goals = workers.map(({ count }) => count + TRANSFERS_PER_PHASE);
        return waitUntil("every worker has made progress", () =>
          workers.every(({ count }, index) => count >= (goals[index] ?? 0)),
        );
      };

      try {
        await awaitProgress();
        await strike();
        await awaitProgress().finally(recover);
        await awaitProgress();
      } finally {
        isStopped = true;
        await Promise.all(running);
      }
      await waitUntilSettled(nodes);

      expect(failures).to.deep.equal([]);
      expect([...totals]).to.deep.equal([ACCOUNTS.length * OPENING_BALANCE]);
      expect(await readBalances(victim.client)).to.deep.equal([...expected.values()]);
    });
  }
});
