import { expect } from "chai";
import * as fc from "fast-check";
import { formatDuration, parseDuration } from "./duration.ts";

/** The longest TTL that a store takes. */
const MAX_TTL_MS = 1e13;

const MS_BY_TEXT = {
  "90": 90_000,
  "500ms": 500,
  "15m": 900_000,
  "05m": 300_000,
  "1h30m": 5_400_000,
  "1h05m": 3_900_000,
  "1h0m0s": 3_600_000,
  "1m5ms": 60_005,
  "1d2h3m4s5ms": 93_784_005,
  "9999999999s999ms": MAX_TTL_MS - 1,
};

const REFUSED = {
  "is malformed": ["", "h", "1hm", "1.5h", "-1h", "1H", " 1h", "1h 30m", "1h\n", "1w"],
  "is zero": ["0", "00s", "0h0m"],
  "leaves its last unit to a guess": ["1h30"],
  "repeats a unit, or has one out of order": ["1m30m", "30m1h", "5ms1s"],
  "is too long for a TTL": ["100000d", "10000000000", "1d10000000000s"],
};

describe("parseDuration()", () => {
  for (const [text, durationMs] of Object.entries(MS_BY_TEXT)) {
    it(`parses ${text}`, () => {
      expect(parseDuration(text)).to.equal(durationMs);
    });
  }

  for (const [problem, texts] of Object.entries(REFUSED)) {
    it(`refuses a duration that ${problem}`, () => {
      expect(texts.filter((text) => parseDuration(text) !== undefined)).to.deep.equal([]);
    });
  }

  it("parses what formatDuration() has formatted, which rounds up by less than a second", async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: MAX_TTL_MS - 1000 }), (durationMs) => {
        expect(parseDuration(formatDuration(durationMs))).to.be.within(
          durationMs,
          durationMs + 999,
        );
      }),
    );
  });
});
