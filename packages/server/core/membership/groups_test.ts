import type { Peer, ReplicationFactor } from "@dnd/replication";
import { expect } from "chai";
import { checkGroups } from "./groups.ts";

/** Each string has one character for each member. */
interface Layout {
  /** `-` stands for no group. */
  groups: string;
  zones?: string;
  weights?: string;
  /** `d` for a member that is down, and `l` for one that is leaving. */
  states?: string;
  replicas?: ReplicationFactor;
}

/** Returns what all running members report together. */
function messagesOf({ groups, zones, weights, states, replicas = 3 }: Layout): string[] {
  const members = [...groups].map((group, index): Peer => ({
    id: `db${index}`,
    address: `10.0.0.${index}:5000`,
    group: group === "-" ? undefined : group,
    zone: zones?.[index],
    weight: weights?.[index] === undefined ? undefined : Number(weights[index]),
    isAlive: states?.[index] !== "d",
    isLeaving: states?.[index] === "l",
  }));

  return members
    .flatMap((self, index) =>
      self.isAlive ? checkGroups(self, members.toSpliced(index, 1), replicas) : [],
    )
    .map(({ message }) => message);
}

describe("checkGroups", () => {
  const accepted: Record<string, Layout> = {
    "a cluster without groups": { groups: "----", zones: "xxyy", weights: "1122" },
    "groups without zones": { groups: "aaabbb" },
    "groups that span the zones": { groups: "aaabbb", zones: "xyzxyz" },
    "an incomplete group": { groups: "aaab", zones: "xyzx" },
    "a weight for each group": { groups: "aaabbb", weights: "111222" },
    "a weight of 1 beside the default": { groups: "aaa", weights: "1" },
    "a surplus member that is leaving": { groups: "aaaa", zones: "xxyz", states: "l..." },
    "a leaving member without a group": { groups: "aaa-", states: "...l" },
    "five replicas spread over three zones": { groups: "aaaaa", zones: "xxyyz", replicas: 5 },
    "any groups with a replica on every member": { groups: "aa-", zones: "xxx", replicas: "all" },
  };
  for (const [name, layout] of Object.entries(accepted)) {
    it(`accepts ${name}`, () => {
      expect(messagesOf(layout)).to.deep.equal([]);
    });
  }

  const reported: Record<string, [Layout, RegExp]> = {
    "a group that is too large": [{ groups: "aaabbbb" }, /"b" has 4 members/],
    "a lowered replication factor": [{ groups: "aaa", replicas: 2 }, /"a" has 3 members/],
    "a surplus member that is down": [{ groups: "aaaa", states: "d..." }, /"a" has 4 members/],
    "a repeated zone": [{ groups: "aaabbb", zones: "xyzxyy" }, /"b".*zone "y"/],
    "a group in a single zone": [{ groups: "aaa", zones: "xxx" }, /"a".*zone "x"/],
    "three of five replicas in a zone": [{ groups: "aaaaa", zones: "xxxyz", replicas: 5 }, /"x"/],
    "mixed weights": [{ groups: "aaabbb", weights: "111112" }, /"b".*--weight/],
    "members without a group": [{ groups: "aaa--" }, /2 of 5 members/],
  };
  for (const [name, [layout, expected]] of Object.entries(reported)) {
    it(`reports ${name} once`, () => {
      const messages = messagesOf(layout);

      expect(messages).to.have.lengthOf(1);
      expect(messages[0]).to.match(expected);
    });
  }
});
