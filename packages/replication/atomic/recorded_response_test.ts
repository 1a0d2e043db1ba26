import { expect } from "chai";
import { keyedSendOf } from "./recorded_response.ts";

describe("keyedSendOf", () => {
  it("believes the mark of a first send only while its idempotency key is recent", () => {
    const idempotencyKey = "01900000-0000-7000-8000-000000000000";
    const createdAt = 0x0190_0000_0000;
    const isFirstAfter = (ageMs: number) =>
      keyedSendOf(
        { op: "increment", key: "visits", idempotencyKey },
        { attempt: 1, arrivalTime: createdAt + ageMs, isFollowed: false },
      )?.isFirst;

    expect([1_000, 5_000].map(isFirstAfter)).to.deep.equal([true, false]);
  });
});
