import { DndError } from "@dnd/api";
import { expect } from "chai";
import type { ApiRequest } from "../request.ts";
import { decideRetry, type Failure, FIRST_ATTEMPT, judgeNode, type Verdict } from "./decide.ts";

const ERRORS = {
  refused: new DndError("unreachable", "refused", { status: 0, outcome: "not-applied" }),
  reset: new DndError("unreachable", "reset", { status: 0, outcome: "unknown" }),
  timeout: new DndError("timeout", "timeout", { status: 0, outcome: "unknown" }),
  proxy: new DndError("invalid-response", "proxy", { status: 502, outcome: "unknown" }),
  conflict: new DndError("precondition-failed", "conflict", {
    status: 412,
    outcome: "not-applied",
  }),
  busy: new DndError("too-many-requests", "busy", { status: 429, outcome: "not-applied" }),
  starting: new DndError("not-ready", "starting", { status: 503, outcome: "not-applied" }),
  noQuorum: new DndError("quorum-unavailable", "noQuorum", { status: 503, outcome: "not-applied" }),
};
const { refused, reset, timeout, proxy, conflict, busy, starting, noQuorum } = ERRORS;

const read: ApiRequest = { action: "a read", method: "GET", path: "/kv/k", isWrite: false };
const write: ApiRequest = { ...read, action: "a write", method: "PUT", isWrite: true };

describe("judgeNode", () => {
  const large = { ...write, action: "a large write", body: "x".repeat(100_000) };
  const tooLarge = new DndError("invalid-response", "too large", { status: 413 });
  const toAll = { ...write, action: "a write at w=all", path: "/kv/k?w=all" };
  const cases: [ApiRequest, string, Partial<Failure>, Verdict][] = [
    [write, "fails its condition", { error: conflict }, "served"],
    [read, "is soon abandoned", { waitedMs: 100 }, "unanswered"],
    [read, "is abandoned late", {}, "failed-key"],
    [toAll, "is abandoned late", {}, "suspect"],
    [toAll, "gets no connection", { error: refused }, "failed"],
    [read, "reaches only a proxy", { error: proxy }, "failed"],
    [write, "is too large for a proxy", { error: tooLarge }, "suspect"],
    [write, "lacks a quorum", { error: noQuorum }, "suspect"],
    [write, "meets an overload", { error: busy }, "failed-key"],
    [write, "soon times out", { error: timeout, waitedMs: 100 }, "failed"],
    [read, "soon times out", { error: timeout, waitedMs: 100 }, "failed-key"],
    [read, "times out", { error: timeout }, "failed"],
    [read, "times out in its response", { error: timeout, hasResponse: true }, "failed-key"],
    [large, "times out", { error: timeout }, "failed-key"],
    [toAll, "times out", { error: timeout }, "suspect"],
  ];

  for (const [request, event, failure, verdict] of cases) {
    it(`answers ${verdict} if ${request.action} ${event}`, () => {
      const defaults = { error: undefined, waitedMs: 1_000, hasResponse: false };
      expect(judgeNode(request, { ...defaults, ...failure })).to.equal(verdict);
    });
  }
});

describe("decideRetry", () => {
  /** Returns the last decision of a call whose attempts on two nodes end with these errors. */
  function decideAfter({ isWrite }: ApiRequest, errors: DndError[], silentUrls: string[]): string {
    let state = FIRST_ATTEMPT;
    let summary = "";
    for (const error of errors) {
      const url = state.failedUrls.includes("a") ? "b" : "a";
      const outcome = { url, error, isWrite, hasExpired: error === timeout, urlCount: 2 };
      let decision = decideRetry(state, outcome);
      if (decision.action === "probe") {
        decision = decideRetry(state, { ...outcome, silentUrls });
      }
      state = "state" in decision ? decision.state : state;
      summary = decision.action + ("error" in decision ? `: ${decision.error.message}` : "");
    }
    return summary;
  }

  const cases: [ApiRequest, DndError[], decision: string, silentUrls?: string[]][] = [
    [write, [conflict], "fail: conflict"],
    [write, [refused], "next-node"],
    [write, [reset], "fail: reset"],
    [read, [reset], "next-node"],
    [read, [noQuorum, timeout], "fail: noQuorum"],
    [write, [noQuorum, timeout], "fail: timeout"],
    [write, [noQuorum, starting], "back-off: noQuorum"],
    [write, [busy, noQuorum], "back-off: busy"],
    [write, [noQuorum], "next-node"],
    [write, [noQuorum], "back-off: noQuorum", ["b"]],
    [write, [noQuorum, starting, starting], "fail: noQuorum", ["b"]],
    [read, [starting, refused, refused, refused, refused, refused], "fail: starting"],
    [read, [busy, refused, busy, refused, busy, refused], "back-off: busy"],
  ];

  for (const [request, errors, decision, silentUrls = []] of cases) {
    const history = errors.map(({ message }) => message).join(", ");
    it(`answers "${decision}" for ${request.action} after ${history}`, () => {
      expect(decideAfter(request, errors, silentUrls)).to.equal(decision);
    });
  }
});
