import { expect } from "chai";
import { PipelineDetector } from "./pipeline_detector.ts";

describe("PipelineDetector", () => {
  const cases: [name: string, bursts: number[][], isWorking: boolean, lone: boolean[]][] = [
    ["requests that arrive one by one", [[100], [100]], true, [true, true]],
    ["a small pipeline and a later request", [[100, 100], [100]], true, [false, false, true]],
    ["a large pipeline that was split", [[20_000], [100]], true, [false, false]],
    ["a request after a large one was answered", [[20_000], [100]], false, [false, true]],
  ];
  for (const [name, bursts, isWorking, expected] of cases) {
    it(`recognizes ${name}`, () => {
      const detector = new PipelineDetector();
      const lone = bursts.flatMap((sizes) =>
        sizes.map((bytes, index) =>
          detector.record(bytes, { hasMoreInput: index < sizes.length - 1, isWorking }),
        ),
      );
      expect(lone).to.deep.equal(expected);
    });
  }
});
