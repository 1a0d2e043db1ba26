import type { TaskProgress } from "@dnd/api";
import { expect } from "chai";
import type { Call } from "./load.ts";
import {
  findSymptoms,
  type Observation,
  PACER_SHARE,
  RESTING_GAUGES,
  type Status,
  type Symptom,
} from "./verdict.ts";

const GAUGES = { ...Object.fromEntries(RESTING_GAUGES.map((name) => [name, 0])), [PACER_SHARE]: 1 };
const GAUGES_WITHOUT_LOCKS = Object.fromEntries(
  Object.entries(GAUGES).filter(([name]) => !name.startsWith("dnd_transaction_")),
);

function call(latencyMs: number, changes: Partial<Call> = {}): Call {
  return { stream: "put", client: "pinned", key: "hot", latencyMs, ...changes };
}

function status(changes: Partial<Status> = {}): Status {
  return {
    node: "node1",
    health: "healthy",
    issues: [],
    tasks: [],
    gauges: GAUGES,
    ...changes,
  };
}

function withGauge(name: string, value: number): Status {
  return status({ gauges: { ...GAUGES, [name]: value } });
}

function withTask(kind: string, changes: Partial<TaskProgress>): Status {
  return status({ tasks: [{ kind, done: 10, total: 100, ...changes }] });
}

/** The calls of a busy client that is well, which must not hide those of the other. */
const OTHERS = Array.from({ length: 200 }, () => call(20, { client: "failover" }));
const BASELINE = [...OTHERS, call(20)];
const HINTS = withGauge("dnd_hints_pending", 7);

const CASES: [name: string, observed: Partial<Observation>, expected?: Symptom["kind"]][] = [
  ["the baseline", {}],
  ["one failed call", { calls: [...BASELINE, call(20, { error: "timeout" })] }, "errors"],
  ["a client that has stopped", { calls: OTHERS }, "no-calls"],
  ["a client that is twice as slow", { calls: [...OTHERS, call(40)] }],
  ["a client that is ten times as slow", { calls: [...OTHERS, call(200)] }, "latency"],
  [
    "a cluster that is five times as slow",
    { calls: BASELINE.map(({ client }) => call(100, { client })) },
    "latency",
  ],
  ["one slow call", { calls: [...BASELINE, call(20), call(900)] }],
  [
    "a slow tail",
    { calls: [...BASELINE, ...Array<Call>(9).fill(call(900, { client: "failover" }))] },
    "latency",
  ],
  ["a silent node", { samples: [status(), { node: "node2", error: "timeout" }] }, "no-status"],
  ["a degraded cluster", { samples: [status({ health: "degraded" })] }, "health"],
  [
    "a warning that comes and goes",
    { samples: [status({ issues: [{ code: "peer-slow", message: "Slow" }] }), status()] },
    "issue",
  ],
  ["a queue that empties now and then", { samples: [HINTS, status(), HINTS] }],
  ["a standing queue on one node", { samples: [HINTS, HINTS, status({ node: "node2" })] }, "gauge"],
  ["a throttle that stays on", { samples: [withGauge(PACER_SHARE, 0.1)] }, "gauge"],
  ["gauges that are missing", { samples: [status({ gauges: {} })] }, "gauge"],
  ["a release without transactions", { samples: [status({ gauges: GAUGES_WITHOUT_LOCKS })] }],
  [
    "a catch-up that is still running",
    { samples: [withTask("catch-up", { etaMs: 1000 })] },
    "task",
  ],
  ["a sweep that ends in time", { samples: [withTask("sweep", { etaMs: 100_000 })] }],
  [
    "a sweep that ends after the next is due",
    { samples: [withTask("sweep", { etaMs: 400_000 })] },
    "task",
  ],
  ["a sweep that goes on at 100%", { samples: [withTask("sweep", { done: 100 })] }, "task"],
];

describe("findSymptoms", () => {
  for (const [name, observed, expected] of CASES) {
    it(`${expected === undefined ? "accepts" : "reports"} ${name}`, () => {
      const baseline = { calls: BASELINE, samples: [status()] };
      const symptoms = findSymptoms({ ...baseline, ...observed }, baseline);

      const kinds = new Set(symptoms.map(({ kind }) => kind));
      expect([...kinds]).to.deep.equal(expected === undefined ? [] : [expected]);
    });
  }

  it("accepts a machine that was as busy before the fault", () => {
    const busy = { calls: [call(900)], samples: [withGauge(PACER_SHARE, 0.1)] };

    expect(findSymptoms(busy, busy)).to.deep.equal([]);
  });
});
