import type { ClusterInfo, Ring } from "@dnd/client";
import { expect } from "chai";
import {
  clusterState,
  DEAD,
  DEGRADED,
  type Overrides,
  SILENT,
  UNAVAILABLE,
} from "./_test_state.ts";
import { summarize } from "./summary.ts";

describe("summarize()", () => {
  it("reports the failure tolerance of a healthy cluster", () => {
    const { severity, title, facts } = summarize(clusterState());

    expect(severity).to.equal("ok");
    expect(title).to.include("healthy");
    expect(facts).to.have.all.keys("Failure tolerance");
    expect(facts["Failure tolerance"]).to.match(/^1 member/);
  });

  it("names a leaving member instead of those that take over its partitions", () => {
    const { title } = summarize(
      clusterState({
        ring: { pendingPartitions: 2 },
        members: { e: { leaving: true } },
        ringMembers: { b: { inSync: 2 } },
      }),
    );

    expect(title).to.include("e is leaving");
  });

  it("blames DNS instead of the members whose names do not resolve", () => {
    const issues = [{ code: "dns-failing", message: "Any wording", member: "b" } as const];
    const overrides = { ring: DEGRADED, members: { b: DEAD }, ringMembers: { a: { issues } } };

    const { title, facts } = summarize(clusterState(overrides));

    expect(title).to.include("DNS lookups are failing on a");
    expect(facts["What to do"]).to.not.match(/restart/i);
  });

  it("warns of an overloaded member, and points to dnd top", () => {
    const issues = [{ code: "overloaded", message: "Any wording" } as const];

    const { severity, title, facts } = summarize(clusterState({ ringMembers: { b: { issues } } }));

    expect([severity, title]).to.deep.equal([
      "warning",
      "The cluster is healthy, but b cannot keep up with the requests.",
    ]);
    expect(facts["What to do"]).to.include("`dnd top`");
  });

  it("warns of a shared host, without blaming it for other conditions", () => {
    const issues = [{ code: "shared-host", message: "Any wording" } as const];
    const summaryOf = (ring: Partial<Ring>) =>
      summarize(clusterState({ ring, ringMembers: { a: { issues } } }));

    expect(summaryOf({}).severity).to.equal("warning");
    expect(summaryOf({}).title).to.include("one host");
    expect(summaryOf(DEGRADED).title).not.to.include("host");
    expect(summaryOf({ pendingPartitions: 1 }).facts["What to do"]).to.match(/^Nothing/);
  });

  it("warns of uneven groups, without blaming them for other conditions", () => {
    const issues = [{ code: "uneven-groups", message: "Any wording" } as const];
    const summaryOf = (ring: Partial<Ring>) =>
      summarize(clusterState({ ring, ringMembers: { a: { issues } } }));

    expect(summaryOf({}).severity).to.equal("warning");
    expect(summaryOf({}).title).to.include("groups");
    expect(summaryOf(DEGRADED).title).not.to.include("groups");
    expect(summaryOf({ pendingPartitions: 1 }).facts["What to do"]).to.match(/^Nothing/);
  });

  it("says who is down since when, what works, what happens next and what to do", () => {
    const { severity, title, facts } = summarize(
      clusterState({ ring: DEGRADED, members: { e: DEAD } }),
    );

    expect(severity).to.equal("warning");
    expect(title).to.match(/degraded.*\be\b.*dead/);
    expect(facts.Down).to.match(/\be\b.*\b4 min/);
    expect(facts.Requests).to.include("work").and.not.to.include("fail");
    expect(facts.Next).to.match(/replaced.*\b6 min/);
    expect(facts["What to do"]).to.match(/restart e\b.*`dnd forget e`/is);
  });

  it("neither promises a replacement nor simply advises to forget one of three members", () => {
    const state = clusterState({ names: ["a", "b", "c"], ring: DEGRADED, members: { c: DEAD } });

    const { facts } = summarize(state);

    expect(facts.Next).to.match(/^No\b.*\b2\b.*3 replicas/);
    expect(facts["What to do"]).to.match(/add a node.*`dnd forget c`/);
  });

  it("does not promise a replacement that is blocked or turned off", () => {
    const issue = { code: "replacement-blocked", message: "Any wording", member: "e" } as const;
    const cases: Overrides[] = [
      { members: { e: DEAD }, ringMembers: { a: { issues: [issue] } } },
      { members: { e: { ...DEAD, replaceAt: null } } },
      { members: { e: DEAD }, ring: { ...DEGRADED, replicas: "all" } },
    ];

    for (const overrides of cases) {
      const { facts } = summarize(clusterState({ ring: DEGRADED, ...overrides }));
      expect(facts.Next).to.match(/^No\b/);
    }
  });

  it("reports a lost quorum as an error, and does not advise to forget a member", () => {
    const ring = { ...DEGRADED, partitionsWithoutQuorum: 2 };
    const members = { d: { ...DEAD, state: "stopped" }, e: DEAD } as const;

    const { severity, title, facts } = summarize(clusterState({ ring, members }));

    expect(severity).to.equal("error");
    expect(title).to.match(/\bd\b.*stopped.*\be\b.*dead/);
    expect(facts.Requests).to.match(/40%.*default.*work.*degraded/i);
    expect(facts["What to do"]).not.to.include("forget");
  });

  it("promises degraded answers only if the node's default level gives them", () => {
    const ring = { ...DEGRADED, partitionsWithoutQuorum: 2 };
    const requestsAt = (consistency: ClusterInfo["consistency"]) =>
      summarize(clusterState({ ring, consistency })).facts.Requests;

    expect(requestsAt("quorum"))
      .to.match(/fail.*default/)
      .and.not.to.match(/work|degraded/);
    expect(requestsAt("one"))
      .to.match(/work.*stale/)
      .and.not.to.match(/degraded/);
  });

  it("reports unavailable partitions even if every member is alive", () => {
    const { severity, title, facts } = summarize(clusterState({ ring: UNAVAILABLE }));

    expect(severity).to.equal("error");
    expect(title).to.include("unavailable");
    expect(facts.Requests).to.match(/reads.*20%/i);
  });

  it("advises a restart first, and then names every member that would have to be forgotten", () => {
    const state = clusterState({ ring: UNAVAILABLE, members: { c: DEAD, d: DEAD, e: DEAD } });

    expect(summarize(state).facts["What to do"]).to.match(
      /^Restart c, d and e.*--force c.*--force d.*--force e.*lost/,
    );
  });

  it("warns about a healthy cluster with too few members", () => {
    const issues = [{ code: "too-few-members", message: "Any wording" } as const];
    const overrides = {
      names: ["a", "b"],
      ring: { failureTolerance: 0 },
      ringMembers: { a: { issues } },
    };

    const { severity, title, facts } = summarize(clusterState(overrides));

    expect(severity).to.equal("warning");
    expect(title).to.match(/healthy.*3 replicas/);
    expect(facts["Failure tolerance"]).to.match(/^0 members/);
  });

  it("passes no verdict on a cluster that the node has not joined", () => {
    const state = clusterState({ names: ["a"], ring: UNAVAILABLE });
    state.cluster.clusterId = null;

    const { title, facts } = summarize(state);

    expect(title).to.include("waiting").and.not.to.include("unavailable");
    expect(facts["What to do"]).to.include("`dnd init`");
  });

  it("does not call a node that has not reached its seeds standalone", () => {
    const state = clusterState({ names: ["a"], ring: { partitionsWithoutQuorum: 1 } });

    const { title, facts } = summarize(state);

    expect(title).not.to.include("standalone");
    expect(facts["What to do"]).to.match(/seeds.*`dnd doctor <seed>`/);
  });

  it("does not call a member with another cluster key dead", () => {
    const issue = { code: "peer-key-mismatch", message: "Any wording", member: "e" } as const;
    const overrides = {
      ring: DEGRADED,
      members: { e: { ...DEAD, keyMismatch: true } },
      ringMembers: { a: { issues: [issue] } },
    };

    const { title } = summarize(clusterState(overrides));

    expect(title).to.match(/key mismatch.*\be\b/);
    expect(title).not.to.include("dead");
  });

  it("tells the node with the odd key to correct its own key file", () => {
    const issue = { code: "key-mismatch", message: "Any wording" } as const;
    const other = { ...DEAD, keyMismatch: true };
    const state = clusterState({
      names: ["db1", "db2", "db3"],
      members: { db1: other, db2: other },
      ringMembers: { db3: { issues: [issue] } },
    });

    expect(summarize(state).facts["What to do"]).to.include("db3").and.not.to.include("db1");
  });

  it("warns about a failed reload in a healthy cluster", () => {
    const credentials = { clusterKeys: [], certificateExpires: null, lastReloadFailed: true };

    const { severity, facts } = summarize(clusterState({ ringMembers: { b: { credentials } } }));

    expect(severity).to.equal("warning");
    expect(facts["What to do"]).to.include("SIGHUP");
  });

  it("says who is down during a key mismatch", () => {
    const issue = { code: "peer-key-mismatch", message: "Any wording", member: "e" } as const;
    const overrides = {
      ring: DEGRADED,
      members: { d: DEAD, e: { ...DEAD, keyMismatch: true } },
      ringMembers: { a: { issues: [issue] } },
    };

    const { facts } = summarize(clusterState(overrides));

    expect(facts.Down).to.match(/^d\b[^\n]*dead[^\n]*$/);
  });

  it("names a member that is alive but does not respond", () => {
    const { title } = summarize(clusterState({ ring: DEGRADED, ringMembers: { c: SILENT } }));

    expect(title).to.match(/degraded: c did not respond in time/);
  });

  it("warns about a broken connection between two other members", () => {
    const issue = { code: "peer-unreachable", message: "Any wording", member: "c" } as const;

    const summary = summarize(clusterState({ ringMembers: { b: { issues: [issue] } } }));

    expect(summary.severity).to.equal("warning");
    expect(summary.title).to.match(/RPC.*\bc\b/);
  });

  it("names the member that the failing links have in common", () => {
    const linkTo = (member: string) => ({ code: "link-failing", message: "", member }) as const;
    const ringMembers = { b: { issues: [linkTo("c")] }, c: { issues: [linkTo("a"), linkTo("b")] } };

    const { title } = summarize(clusterState({ ring: DEGRADED, ringMembers }));

    expect(title).to.match(/degraded.*between c and other members/);
  });

  it("recognizes a full disk by its issue code, whatever the message", () => {
    const issue = { code: "disk-full", message: "Any wording" } as const;

    const summary = summarize(clusterState({ ringMembers: { b: { issues: [issue] } } }));

    expect(summary.severity).to.equal("error");
    expect(summary.title).to.match(/disk.*\bb\b/);
  });

  it("names a member with a slow disk, and does not claim that all requests work", () => {
    const ringMembers = { b: { issues: [{ code: "slow-disk", message: "Any wording" } as const] } };

    const { title, facts } = summarize(clusterState({ ring: DEGRADED, ringMembers }));

    expect(title).to.match(/degraded: the disk is slow on b/);
    expect(facts.Requests).to.match(/can time out/);
  });

  it("treats rebalancing that makes progress as normal", () => {
    const state = clusterState({
      ring: { pendingPartitions: 2 },
      ringMembers: { b: { inSync: 1 } },
    });

    const { severity, title } = summarize(state);

    expect(severity).to.equal("ok");
    expect(title).to.match(/\bb\b.*catching up/);
  });

  it("warns when an issue blocks rebalancing", () => {
    const issue = { code: "sync-failed", message: "Any wording", member: "c" } as const;
    const ringMembers = { b: { inSync: 1, issues: [issue] } };

    const summary = summarize(clusterState({ ring: { pendingPartitions: 2 }, ringMembers }));

    expect(summary.severity).to.equal("warning");
  });

  it("names the member whose transfer has stalled", () => {
    const issues = [{ code: "transfer-stalled", message: "Any wording" } as const];

    const summary = summarize(clusterState({ ringMembers: { b: { issues } } }));

    expect(summary.severity).to.equal("warning");
    expect(summary.title).to.match(/stalled.*\bb\b/);
  });

  it("warns about clock skew", () => {
    const summary = summarize(clusterState({ members: { b: { clockOffsetMs: -180_000_000 } } }));

    expect(summary.severity).to.equal("warning");
    expect(summary.title).to.match(/\bb\b.*2 days behind/);
  });

  it("names a restarted member that is in sync, but has yet to fetch what it has missed", () => {
    const issues = [{ code: "catching-up", message: "Any wording" } as const];
    const ring = { health: "degraded", pendingPartitions: 3 } as const;

    const { title, facts } = summarize(clusterState({ ring, ringMembers: { b: { issues } } }));

    expect(title).to.equal("The cluster is degraded: b is catching up.");
    expect(facts.Effect).to.match(/Quorums already count on b/);
    expect(facts.Requests).to.match(/work.*answers are not degraded/);
    expect(facts["What to do"]).to.match(/stop no/i);
  });

  it("reports the degraded answers of the last ten minutes, even after a recovery", () => {
    const ringMembers = {
      a: { degraded: { count: 1200, latestAgeMs: 120_000 } },
      b: { degraded: { count: 7, latestAgeMs: 11 * 60_000 } },
    };

    const { facts } = summarize(clusterState({ ringMembers }));

    expect(facts["Degraded answers"])
      .to.match(/^a .*1,200.*2 minutes ago/)
      .and.not.to.match(/\bb\b/);
  });
});
