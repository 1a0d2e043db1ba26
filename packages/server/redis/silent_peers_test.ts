import { expect } from "chai";
import {
  areMostSilent,
  judgePeers,
  type Observation,
  POLL_INTERVAL_MS,
  type Standing,
} from "./silent_peers.ts";

/**
 * Each peer has a character for each poll: `.` responds, `x` is silent, `X` is silent and has a
 * high latency, and `-` is down. A peer responds after the end of its string.
 */
type Timelines = Record<string, string>;

const ok = (seconds: number) => ".".repeat((seconds * 1000) / POLL_INTERVAL_MS);
const HANG = "xxxx";

function observe(symbol = "."): Observation | undefined {
  const observation = { hasUnansweredPing: symbol !== ".", allowanceMs: symbol === "X" ? 800 : 4 };
  return symbol === "-" ? undefined : observation;
}

/** Returns each demotion as `-id@seconds`, and each return as `+id@seconds`. */
function movesOf(timelines: Timelines): string {
  const peers = Object.entries(timelines);
  const pollCount = Math.max(...peers.map(([, { length }]) => length)) + ok(70).length;
  const moves: string[] = [];
  let standings = new Map<string, Standing>();

  for (let poll = 0; poll < pollCount; poll++) {
    const observations = new Map(peers.map(([id, timeline]) => [id, observe(timeline[poll])]));
    const next = judgePeers(standings, observations);
    for (const [id, { isDemoted }] of next) {
      if (isDemoted !== (standings.get(id)?.isDemoted ?? false)) {
        moves.push(`${isDemoted ? "-" : "+"}${id}@${((poll + 1) * POLL_INTERVAL_MS) / 1000}`);
      }
    }
    standings = next;
  }
  return moves.join(" ");
}

describe("judgePeers()", () => {
  const cases: [behavior: string, timelines: Timelines, moves: string][] = [
    ["tolerates short silences", { a: "xxx.".repeat(20), b: "" }, ""],
    ["demotes a silent peer until it has responded for 3 s", { a: HANG, b: "" }, "-a@0.4 +a@3.4"],
    ["tolerates more from a distant or busy peer", { a: "X".repeat(11), b: "" }, ""],
    ["demotes a distant peer in the end", { a: "X".repeat(12), b: "" }, "-a@1.2 +a@4.2"],
    [
      "moves a stuttering peer once, although its latency rises",
      { a: HANG + `${ok(1)}XXXXXX`.repeat(10), b: "" },
      "-a@0.4 +a@19.4",
    ],
    [
      "keeps a peer demoted that loses packets",
      { a: HANG + `${ok(1)}xx`.repeat(5), b: "" },
      "-a@0.4 +a@9.4",
    ],
    [
      "doubles the probation with each relapse",
      { a: HANG + ok(4) + HANG + ok(7) + HANG, b: "" },
      "-a@0.4 +a@3.4 -a@4.8 +a@10.8 -a@12.2 +a@24.2",
    ],
    [
      "forgets an old demotion",
      { a: HANG + ok(130) + HANG, b: "" },
      "-a@0.4 +a@3.4 -a@130.8 +a@133.8",
    ],
    ["does not count downtime as probation", { a: HANG + "-".repeat(50), b: "" }, "-a@0.4 +a@8.4"],
    ["moves nothing if most peers are silent", { a: "x".repeat(30), b: `..${"x".repeat(29)}` }, ""],
    ["never demotes its only live peer", { a: "x".repeat(30), b: "-".repeat(30) }, ""],
    ["never demotes most peers in turn", { a: HANG, b: ok(1) + HANG }, "-a@0.4 +a@3.4"],
    [
      "demotes half of the peers at once",
      { a: HANG, b: HANG, c: "", d: "" },
      "-a@0.4 -b@0.4 +a@3.4 +b@3.4",
    ],
  ];
  for (const [behavior, timelines, moves] of cases) {
    it(behavior, () => {
      expect(movesOf(timelines)).to.equal(moves);
    });
  }
});

describe("areMostSilent()", () => {
  const cases: [timelines: string[], expected: boolean][] = [
    [[], false],
    [["xxxx", "...."], false],
    [["xxxx", ".xxx"], false],
    [["XXXX", "XXXX"], false],
    [["xxxx", "xxxx"], true],
    [["xxxx", "xx--"], true],
    [["xxxx.....", "....xxxx."], true],
    [[HANG + ok(3), ok(3) + HANG], false],
    [["-----x.", "-----x."], false],
  ];
  for (const [timelines, expected] of cases) {
    it(`is ${expected} after ${JSON.stringify(timelines)}`, () => {
      let standings = new Map<string, Standing>();
      for (let poll = 0; poll < (timelines[0]?.length ?? 0); poll++) {
        const polled = timelines.map(
          (line, index) => [String(index), observe(line[poll])] as const,
        );
        standings = judgePeers(standings, new Map(polled));
      }
      expect(areMostSilent([...standings.values()])).to.equal(expected);
    });
  }
});
