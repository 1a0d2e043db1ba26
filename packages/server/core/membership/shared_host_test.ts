import process from "node:process";
import type { Issue } from "@dnd/api";
import { type Peer, preferenceList } from "@dnd/replication";
import { expect } from "chai";
import { eventually, TEST_TIMEOUT_MS } from "../../_test_utils.ts";
import { runDnd } from "../../cli/_test_utils.ts";
import { createNode } from "../../node/create_node.ts";
import type { NodeOptions } from "../../options.ts";
import { checkSharedHost } from "./shared_host.ts";

interface Layout {
  /** One character for each node, which is the last digit of its address. */
  hosts: string;
  /** One character for each node. */
  zones?: string;
  replicas?: number | "all";
  leavingHost?: string;
  isIpv6?: boolean;
}

/** Returns the issues of the first node. */
function issuesOf({ hosts, zones, replicas = 3, leavingHost, isIpv6 }: Layout): Issue[] {
  const nodes = [...hosts].map((host, index): Peer => ({
    id: `db${index}`,
    address: `${isIpv6 ? `[fd00::${host}]` : `10.0.0.${host}`}:${5000 + index}`,
    host: isIpv6 ? `[fd00::${host}]` : `10.0.0.${host}`,
    zone: zones?.[index],
    isAlive: true,
    isLeaving: host === leavingHost,
  }));
  const members = nodes.filter(({ isLeaving }) => !isLeaving);

  return checkSharedHost(nodes[0] as Peer, nodes.slice(1), {
    replicationFactor: replicas,
    preferenceList: (partition) =>
      preferenceList(partition, { members, replicationFactor: replicas }).map(({ id }) => id),
  });
}

describe("checkSharedHost", () => {
  const accepted: Record<string, Layout> = {
    "one host": { hosts: "111" },
    "two hosts": { hosts: "1122" },
    "a third host that is leaving": { hosts: "1123", leavingHost: "3" },
    "a node that has its host to itself": { hosts: "1223" },
    "a zone for each host": { hosts: "111222333", zones: "aaabbbccc" },
    "three zones of several hosts": { hosts: "112345", zones: "aaabbc" },
    "no zones": { hosts: "1123" },
    "a zone for each node": { hosts: "1123", zones: "abcd" },
    "one zone for all hosts": { hosts: "1123", zones: "aaaa" },
    "two zones for three hosts": { hosts: "1123", zones: "aabb" },
    "five replicas on three hosts": { hosts: "111222333", replicas: 5 },
    "two replicas": { hosts: "1123", replicas: 2 },
    "a single replica": { hosts: "1123", replicas: 1 },
    "two of five replicas on a host": { hosts: "112233", replicas: 5 },
    "five replicas in three zones": { hosts: "111222333", zones: "aaabbbccc", replicas: 5 },
  };
  for (const [name, layout] of Object.entries(accepted)) {
    it(`accepts ${name}`, () => {
      expect(issuesOf(layout)).to.deep.equal([]);
    });
  }

  const needZones: Record<string, Layout> = {
    "a host in two of three zones": { hosts: "1123", zones: "abcc" },
    "a host in both of two zones": { hosts: "1123", zones: "abbb", replicas: 2 },
  };
  for (const [name, layout] of Object.entries(needZones)) {
    it(`reports ${name}, with a remedy that works`, () => {
      expect(issuesOf(layout)[0]?.message).to.match(/10\.0\.0\.1 .* its host as --zone/);
      expect(issuesOf({ ...layout, zones: layout.hosts })).to.deep.equal([]);
    });
  }

  it("asks for nodes on other hosts if zones cannot help", () => {
    const [issue] = issuesOf({ hosts: "111123", zones: "aaaabc", replicas: 5 });

    expect(issue?.message).to.include("add nodes on other hosts");
    expect(issuesOf({ hosts: "1111233", zones: "aaaabcc", replicas: 5 })).to.deep.equal([]);
  });

  it("names an IPv6 host, and counts its partitions", () => {
    const [issue] = issuesOf({ hosts: "11123", replicas: "all", isIpv6: true });

    expect(issue?.message).to.include("[fd00::1] ").and.to.include("1024 of 1024");
  });
});

describe("Four nodes on three hosts, without zones", function () {
  this.timeout(TEST_TIMEOUT_MS);

  // Only Linux answers on all of 127.0.0.0/8.
  const hostOptions: Record<string, (host: string) => NodeOptions> = {
    machines: (host) => ({ machine: `machine${host}` }),
    ...(process.platform === "linux" && { addresses: (host) => ({ address: `127.0.0.${host}` }) }),
  };
  for (const [name, optionsOf] of Object.entries(hostOptions)) {
    it(`agree to keep the replicas of each partition on different ${name}`, async () => {
      await using first = await createNode({ ephemeral: true, ...optionsOf("7") });
      const join = (host: string) =>
        createNode({ ephemeral: true, seeds: [first.gossipAddress], ...optionsOf(host) });
      await using neighbor = await join("7");
      await using second = await join("8");
      await using third = await join("9");

      await eventually(async () => {
        for (const node of [first, neighbor, second, third]) {
          const { members, owners } = await node.ring();
          const onFirstHost = (index: number) =>
            [first.id, neighbor.id].includes(members[index]?.id ?? "");
          const counts = owners.map((replicas) => replicas.filter(onFirstHost).length);

          expect(members).to.have.lengthOf(4);
          expect([...new Set(counts)]).to.deep.equal([1]);
        }
      });
    });
  }
});

describe("Nodes that name their machines", function () {
  this.timeout(TEST_TIMEOUT_MS);

  it("report a majority on one of two machines, in their metrics and in a check", async () => {
    const shared = `${"long.".repeat(49)}name`;
    await using alone = await createNode({ ephemeral: true, machine: `${shared}2`, http: {} });
    const options = { ephemeral: true, machine: shared, seeds: [alone.gossipAddress] };
    await using first = await createNode(options);
    await using second = await createNode(options);

    await eventually(async () => {
      const pages = await Promise.all([alone, first, second].map((node) => node.metrics()));
      const gauges = pages.map((page) => /^dnd_shared_host (\d)/m.exec(page)?.[1]);
      expect(gauges).to.deep.equal(["0", "1", "1"]);

      const { exitCode, stderr } = await runDnd("status", "--check", `--url=${alone.httpAddress}`);
      expect(exitCode).to.equal(0);
      expect(stderr).to.include(`${shared} has a majority`);
    });
  });
});
