import { setTimeout } from "node:timers/promises";
import { eventually, startCluster } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";
import { generateKeys, readinessIssues } from "../support/steps.ts";

const HOUR_MS = 3_600_000;

/** The store collects garbage every second, so it gets several chances to go wrong. */
const MIN_FAULT_MS = 2_500;

describe("A cluster in which one clock steps an hour ahead and back", function () {
  const { define } = useNodeProcesses(this);
  const wrong = define("wrong");
  const third = define("third");
  const nodes = [wrong, define("second"), third];
  const keys = generateKeys(20);

  before(() => startCluster(nodes));

  it("keeps counting the values that the step would have expired", async () => {
    let count = 0;
    const incrementAll = async () => {
      for (const { client } of nodes) {
        count++;
        const options = { w: "quorum", ttlMs: HOUR_MS / 2 } as const;
        const results = await Promise.all(keys.map((key) => client.increment(key, options)));
        expect(results.map(({ value }) => value)).to.deep.equal(keys.map(() => count));
      }
    };
    await incrementAll();

    await wrong.stepClock(HOUR_MS);
    await Promise.all([incrementAll(), setTimeout(MIN_FAULT_MS)]);
    await incrementAll();
    expect(await readinessIssues(wrong)).to.include("clock-skew");

    await wrong.stepClock(0);
    await incrementAll();
    await eventually(async () => {
      expect(await readinessIssues(wrong)).not.to.include("clock-skew");
    });
  });

  it("dates the history and the events of that node by its corrected clock", async () => {
    await wrong.stepClock(HOUR_MS);
    await eventually(async () => {
      expect(await readinessIssues(wrong)).to.include("clock-skew");
    });
    await third.kill();

    const times = await eventually(async () => {
      const { time, events, traffic } = await wrong.client.history();
      const { members } = await wrong.client.cluster();
      const failure = events.findLast(({ message }) => message.startsWith("third is "));
      const member = members.find(({ id }) => id === third.id);
      expect(member?.state).to.equal("dead");
      return [time, failure?.time, traffic.at(-1)?.time, member?.stateSince, member?.replaceAt];
    });

    for (const time of times) {
      expect(Date.parse(time ?? "")).to.be.closeTo(Date.now(), HOUR_MS / 2);
    }
  });
});
