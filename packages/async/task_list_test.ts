import { install } from "@sinonjs/fake-timers";
import { expect } from "chai";
import { type Task, TaskList } from "./task_list.ts";
import { setTimerSource } from "./timers.ts";

describe("TaskList", () => {
  let clock: ReturnType<typeof install>;
  let list: TaskList;

  beforeEach(() => {
    setTimerSource(globalThis);
    clock = install({ toFake: ["performance"] });
    list = new TaskList();
  });
  afterEach(() => clock.uninstall());

  function work(task: Task, { seconds, perSecond }: { seconds: number; perSecond: number }): void {
    for (let second = 0; second < seconds; second++) {
      clock.tick(1_000);
      task.advance(perSecond);
    }
  }

  it("reports a task once it has run for two seconds, until it ends", () => {
    const task = list.start("copy", 10);
    expect(list.progress).to.deep.equal([]);

    clock.tick(2_000);
    expect(list.progress).to.deep.equal([{ kind: "copy", done: 0, total: 10 }]);

    task.end();
    expect(list.progress).to.deep.equal([]);
  });

  it("estimates the remaining time from the recent rate", () => {
    const task = list.start("copy", 31_400);
    work(task, { seconds: 300, perSecond: 100 });
    work(task, { seconds: 130, perSecond: 10 });

    expect(list.progress[0]).to.include({ etaMs: 10_000 });
  });

  it("has no estimate during a long wait, and leaves the wait out afterwards", () => {
    const task = list.start("handoff", 20);
    work(task, { seconds: 5, perSecond: 1 });
    clock.tick(600_000);
    expect(list.progress[0]).not.to.have.property("etaMs");

    work(task, { seconds: 5, perSecond: 1 });
    expect(list.progress[0]).to.include({ etaMs: 10_000 });
  });

  it("does not go backwards when one of two tasks of a kind ends", () => {
    const first = list.start("hints", 10);
    list.start("hints", 10);
    work(first, { seconds: 10, perSecond: 1 });
    first.end();

    expect(list.progress).to.deep.equal([{ kind: "hints", done: 10, total: 20, etaMs: 10_000 }]);
  });

  it("reports what is done as the total if the estimate is too low or unusable", () => {
    for (const total of [0, 2.5, NaN, Infinity]) {
      const task = list.start("copy", total);
      work(task, { seconds: 3, perSecond: 1 });

      expect(list.progress).to.deep.equal([{ kind: "copy", done: 3, total: 3 }]);
      task.end();
    }
  });
});
