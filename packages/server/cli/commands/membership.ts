import { describeMemberState, DndError, type Member } from "@dnd/api";
import type { Command } from "commander";
import { addClientCommand, type ClientFlags, createClientFromFlags } from "../client_options.ts";
import { showLeaveProgress } from "../leave_progress.ts";
import { type Cell, printJson, printTable, printWarning } from "../output/output.ts";

/** Tables abbreviate ids, as Git does. `dnd forget` takes that form, and `--json` has full ids. */
const SHORT_ID_LENGTH = 8;

type Candidate = Pick<Member, "id" | "name" | "state">;

/** Registers `dnd members`, `leave` and `forget`. */
export function register(program: Command): void {
  addClientCommand(program, "members")
    .summary("list the members of the cluster")
    .description("list the members of the cluster; * marks the node that responded")
    .addHelpText("after", "\nExample: dnd members --url https://10.0.0.7:6080")
    .action(listMembers);

  addClientCommand(program, "leave")
    .summary("decommission a running node")
    .description("decommission the node at --url: it hands off its partitions, then stops")
    .addHelpText("after", "\nExample: dnd leave --url https://10.0.0.9:6080")
    .action(leave);

  addClientCommand(program, "forget <node>")
    .summary("remove a dead, stopped or replaced member")
    .description(
      "remove a dead, stopped or replaced member, given its exact name or its id as " +
        "`dnd members` prints it, and stop keeping tombstones for it",
    )
    .option("--force", "remove it even if it may be the last replica of some keys")
    .addHelpText("after", "\nExample: dnd forget db3")
    .action(forget);
}

async function listMembers(flags: ClientFlags): Promise<void> {
  const { members } = await createClientFromFlags(flags).cluster();

  if (flags.json) {
    await printJson(members);
    return;
  }
  const header = ["NAME", "ID", "STATE", "GROUP", "GOSSIP", "HTTP", "RTT", "CLOCK SKEW"];
  await printTable(header, members.map(memberRow));
}

function memberRow(member: Member): Cell[] {
  return [
    member.self ? `${member.name} *` : member.name,
    member.id.slice(0, SHORT_ID_LENGTH),
    describeMemberState(member),
    member.group,
    member.address,
    member.httpAddress,
    member.rttMs === null ? null : `${member.rttMs.toFixed(1)} ms`,
    member.clockOffsetMs === null ? null : `${Math.round(member.clockOffsetMs)} ms`,
  ];
}

async function leave(flags: ClientFlags): Promise<void> {
  const client = createClientFromFlags(flags);
  const { node } = await client.cluster();
  const finished = new AbortController();

  const [result] = await Promise.all([
    client.leave({ timeoutMs: flags.timeout }).finally(() => finished.abort()),
    showLeaveProgress(client, { nodeId: node, signal: finished.signal }),
  ]);
  printWarning(result);
}

async function forget(nameOrId: string, flags: ClientFlags & { force?: boolean }): Promise<void> {
  const client = createClientFromFlags(flags);
  const { members, replacedMembers } = await client.cluster();
  const replaced = replacedMembers
    .filter(({ id }) => !members.some((member) => member.id === id))
    .map((member): Candidate => ({ ...member, state: "dead" }));
  const member = findMember([...members, ...replaced], nameOrId);
  printWarning(await client.forget(member.id, { force: flags.force }));
}

/**
 * Finds a member by its exact name, its id, or its abbreviated id.
 *
 * Among namesakes, those that are down take precedence. A node that lost its disk rejoins with the
 * same name and a new id, and it is the old member that the operator wants to remove.
 *
 * @throws {DndError} `not-found` unless exactly one member matches
 */
function findMember(members: readonly Candidate[], query: string): Candidate {
  const matches = members.filter(({ id, name }) =>
    [name, id, id.slice(0, SHORT_ID_LENGTH)].includes(query),
  );
  const areNamesakes = matches.every(({ name }) => name === query);
  const downMatches = matches.filter(({ state }) => state === "dead" || state === "stopped");
  const candidates = areNamesakes && downMatches.length > 0 ? downMatches : matches;

  const [member] = candidates;
  if (member === undefined) {
    const message = `No member has the name or id "${query}". The members are ${formatMembers(members)}`;
    throw new DndError("not-found", message, { status: 404 });
  }
  if (candidates.length > 1) {
    const message = `"${query}" is ambiguous: it matches ${formatMembers(candidates)}. Use a full id`;
    throw new DndError("not-found", message, { status: 404 });
  }
  return member;
}

function formatMembers(members: readonly Candidate[]): string {
  return members.map(({ id, name }) => `${name} (${id})`).join(", ");
}
