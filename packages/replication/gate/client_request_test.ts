import { performance, sleep } from "@dnd/async";
import { expect } from "chai";
import { failureOf } from "../_test_utils.ts";
import { ClientRequest, type ClientRequestOptions, REJECTIONS } from "./client_request.ts";

const http = { hasBackpressure: false, hasLeft: () => false };
const redis = { ...http, hasBackpressure: true };
const gone = { ...http, hasLeft: () => true };
const withoutRoom = { ...http, hasRoomForResponse: () => false };

/** Returns the reason for which a step refuses a request, or "ok". */
function verdictOf(step: () => void): string {
  try {
    step();
    return "ok";
  } catch (error) {
    return Object.entries(REJECTIONS).find(([, each]) => each === error)?.[0] ?? String(error);
  }
}

type Case = [options: ClientRequestOptions, atOnce: string, afterQueue: string];

// prettier-ignore
const CASES: Record<string, Case> = {
  "an HTTP request":                [{ client: http },                "ok",     "ok"],
  "a Redis command":                [{ client: redis },               "ok",     "ok"],
  "a request that is too late":     [{ client: redis, timeoutMs: -1 }, "ok",    "queue-timeout"],
  "an embedded call that is late":  [{ timeoutMs: -1 },               "ok",     "ok"],
  "a request whose client is gone": [{ client: gone },                "ok",     "queue-timeout"],
  "a patch without room":           [{ client: withoutRoom },         "memory", "memory"],
};

describe("ClientRequest", () => {
  for (const [title, [options, ...expected]] of Object.entries(CASES)) {
    it(`starts or refuses ${title}`, () => {
      const request = new ClientRequest(options);

      expect([
        verdictOf(() => request.start({ hasWaited: false })),
        verdictOf(() => request.start()),
      ]).to.deep.equal(expected);
    });
  }

  it("may wait in queues for half of its time", () => {
    const delays = [1_000, 8_000, 60_000].map((timeoutMs) => {
      const request = new ClientRequest({ timeoutMs, client: http });
      return Math.round(request.startBy - request.arrivedAt);
    });

    expect(delays).to.deep.equal([500, 4_000, 30_000]);
  });

  it("counts its timeout from its arrival, also for its parts", () => {
    const request = new ClientRequest({ arrivedAt: performance.now() - 4_000 });

    expect(request.part({ isBatched: true }).remainingMs).to.be.at.most(6_000);
  });

  it("gives a part no more time in the queues, if it continues the wait", () => {
    const request = new ClientRequest({ client: http });
    const startBy = request.joinQueue({ isStanding: true });

    expect(request.part({ continuesWait: true }).startBy).to.equal(startBy);
    expect(request.part({}).startBy).to.be.above(startBy);
  });

  it("records every start in its trace", () => {
    let startCount = 0;
    const request = new ClientRequest({ trace: { recordStart: () => startCount++ } });

    request.start();
    request.part({}).start();

    expect(startCount).to.equal(2);
  });

  it("times out although its work ignores the signal", async () => {
    const work = new ClientRequest({ timeoutMs: 1 }).withinDeadline(() => sleep(2_000));

    expect(await failureOf(work)).to.include({ code: "timeout", outcome: "unknown" });
  });
});
