import { expect } from "chai";
import {
  canUndoBootstrap,
  decideTransfer,
  MAX_DRAIN_DEFERRAL_MS,
  type PartnerState,
  shouldDeferDrain,
  type Transfer,
  type TransferDecision,
} from "./transfer.ts";

/**
 * One character per member, with the assigned ones before the bar. `*` is this node, `x` is a
 * partner that is down, and `.` is a member that is down and no partner.
 */
const STATES: Record<string, PartnerState> = {
  "+": "synced",
  d: "draining",
  f: "full",
  "-": "out-of-sync",
  m: "merged",
  "?": "unknown",
  x: "unknown",
};

const DECISIONS: [members: string, expected: TransferDecision, other?: Partial<Transfer>][] = [
  ["*++|?", "finish-bootstrap"],
  ["*+?|?", "wait"],
  ["*+x|", "wait"],
  ["*+-|", "finish-bootstrap"],
  ["*f?|d", "finish-bootstrap"],
  ["*|", "initialize"],
  ["*|", "merge-survivors", { hasHeardFromAllPeers: false }],
  ["*mm|", "initialize"],
  ["*m-|", "merge-survivors"],
  ["*mx|", "wait"],
  ["m*m|", "wait"],
  [".*m|", "initialize"],
  ["*..|", "wait"],
  ["+++|*", "drain"],
  ["+++|*", "release", { drain: "intact" }],
  ["+++|*", "start-over", { drain: "spoiled" }],
  ["++?|*", "wait", { drain: "intact" }],
  ["++x|*", "drain"],
  ["++-|*", "wait"],
  ["++f|*", "wait"],
  ["++d|*", "wait"],
  ["+xx|*++", "wait"],
  ["+|*??", "wait"],
  ["+|*f?", "wait"],
  ["+|*d?", "drain"],
];

const WITHDRAWALS = [
  ["*++|+", true],
  ["*++|", false],
  ["*++|-", false],
  ["*+?|?", false],
  ["*|+", false],
  ["*d|+", false],
  ["*dx|+", true],
] as const;

/** The ids ascend from left to right. */
const DEFERRALS = [
  // A quorum can spare one or two outgoing replicas.
  ["+++|*", false],
  ["+++|+*", false],
  ["+++|*++", false],
  ["+++|+*+", false],
  // It cannot spare the third.
  ["+++|++*", true],
  ["+++|dd*", true],
  ["+++|*dd", true],
  ["++|+*", true],
  ["+++++|+++*+", false],
  ["+++++|++++*", true],
  // A replica that takes no writes leaves less to spare, but is not waited for.
  ["+++|+*x", true],
  ["+++|f+*", true],
  ["+++|x*+", false],
  ["+++|xx*", false],
  ["+++|??*", false],
  ["+++|ff*", false],
  ["++x|*", false],
  // A replica that is out of sync does not count.
  ["+++|-+*", false],
  ["+|+*", false],
] as const;

function parse(notation: string): Transfer {
  const members = [...notation.replace("|", "")].map((mark, id) => ({ mark, id: String(id) }));
  const peers = members.filter(({ mark }) => mark !== "*");
  return {
    selfId: String(members.findIndex(({ mark }) => mark === "*")),
    peers: peers.map(({ mark, id }) => ({ id, isAlive: !"x.".includes(mark) })),
    assigned: members.slice(0, notation.indexOf("|")).map(({ id }) => id),
    partners: new Map(peers.flatMap(({ mark, id }) => (STATES[mark] ? [[id, STATES[mark]]] : []))),
    hasHeardFromAllPeers: true,
    drain: "none",
  };
}

describe("decideTransfer", () => {
  for (const [members, expected, other] of DECISIONS) {
    it(`decides ${expected} for ${members} ${JSON.stringify(other) ?? ""}`, () => {
      expect(decideTransfer({ ...parse(members), ...other })).to.equal(expected);
    });
  }
});

describe("shouldDeferDrain", () => {
  for (const [members, expected] of DEFERRALS) {
    it(`is ${expected} for ${members}`, () => {
      expect(shouldDeferDrain(parse(members), 0)).to.equal(expected);
    });
  }

  it("stops waiting for replicas that do not finish", () => {
    expect(shouldDeferDrain(parse("+++|++*"), MAX_DRAIN_DEFERRAL_MS - 1)).to.equal(true);
    expect(shouldDeferDrain(parse("+++|++*"), MAX_DRAIN_DEFERRAL_MS)).to.equal(false);
  });
});

describe("canUndoBootstrap", () => {
  it("does not count on a partner that has only just registered", () => {
    expect(canUndoBootstrap(parse("*++|?"))).to.equal(true);
    expect(canUndoBootstrap(parse("*++|?"), 1)).to.equal(false);
  });

  for (const [members, expected] of WITHDRAWALS) {
    it(`is ${expected} for ${members}`, () => {
      expect(canUndoBootstrap(parse(members))).to.equal(expected);
    });
  }
});
