import type { WriteOutcome } from "@dnd/api";
import { expect } from "chai";
import type { Draft, RawItem } from "./draft.ts";
import {
  type EditorEvent,
  type EditorState,
  hasChanges,
  open,
  transition,
} from "./editor_state.ts";

const HOUR_MS = 3_600_000;

/** An event, which may depend on the state that it meets. */
type Input = EditorEvent | ((state: EditorState) => EditorEvent);

function item(text: string, version: string, ttlMs?: number): RawItem {
  const value = new TextEncoder().encode(text);
  const times = { modifiedAt: 0, expiresAt: ttlMs };
  return { key: "k", version, value, contentType: "text/plain", size: value.length, ...times };
}

const OLD = item("old", "1");
const THEIRS = item("theirs", "2");
const THIRD = item("third", "4");
const MINE = item("mine", "3");
const EXPIRING = item("old", "1", HOUR_MS);
const FILE = { name: "f", value: new TextEncoder().encode("file"), contentType: "image/png" };

const save = { type: "save" } as const;
const remove = { type: "delete" } as const;
const confirm = { type: "confirm" } as const;
const cancel = { type: "cancel" } as const;
const discard = { type: "discard" } as const;

const edit = (change: Partial<Draft>): Input => ({ type: "edit", change });
const type = (text: string) =>
  edit({ body: { kind: "text", text, layout: { lineEnding: "\n", isCompact: false } } });
const stored = (item?: RawItem, isDegraded = false): Input => ({
  type: "stored",
  item,
  isDegraded,
});
const conflict = (item?: RawItem): Input => ({ type: "conflict", item });
const failed = (outcome: WriteOutcome, lacksMajority = false): Input => {
  return { type: "failed", outcome, reason: "Any reason", lacksMajority };
};
const observe = (item?: RawItem, isDegraded = item?.degraded === true): Input => {
  return (state) => {
    const writeCount = state.phase === "loading" ? 0 : state.session.writeCount;
    return { type: "observed", item, isDegraded, writeCount };
  };
};
const noMajority = failed("not-applied", true);

/** Shows the text, with a star if the draft has changes, and then what the editor is doing. */
function describeState(state: EditorState): string {
  if (state.phase === "loading") {
    return "loading";
  }

  const { body } = state.session.draft;
  const text = `[${body.kind === "text" ? body.text : ""}]${hasChanges(state.session) ? "*" : ""}`;
  if (state.phase === "editing") {
    return state.result === undefined ? text : `${text} ${state.result.outcome}`;
  }
  if (state.phase === "asking") {
    return `${text} ${state.action}? ${state.concern}`;
  }

  const { write } = state.attempt;
  const { ifMatch, ifNoneMatch } = write.precondition;
  const condition = `${ifNoneMatch === "*" ? "absent" : ifMatch}${write.mayDegrade ? ", degradable" : ""}`;
  if (write.op === "touch") {
    return `${text} touch ${write.expiry}${write.mayDegrade ? ", degradable" : ""}`;
  }
  const content =
    write.op === "delete"
      ? ""
      : ` ${new TextDecoder().decode(write.content.value)} ${write.expiry}`;
  return `${text} ${write.op}${content} if ${condition}`;
}

const SAVING = [type("mine"), save];
const TOUCHING = [edit({ ttl: "5ms" }), save];

// prettier-ignore
const CASES: [behaviour: string, opened: RawItem | undefined, steps: Input[], expected: string][] = [
  ["follows a key without changes",           OLD, [observe(THEIRS)],                              "[theirs]"],
  ["ignores a degraded, lower version",       THEIRS, [observe({ ...OLD, degraded: true })],       "[theirs]"],
  ["follows a majority to a lower version",   THEIRS, [observe(OLD)],                              "[old]"],
  ["keeps a draft when the key changes",      OLD, [type("mine"), observe(THEIRS)],                "[mine]*"],
  ["discards a draft for the latest version", OLD, [type("mine"), observe(THEIRS), discard],       "[theirs]"],
  ["saves nothing without changes",           OLD, [save],                                         "[old]"],
  ["saves on condition of the base",          OLD, SAVING,                                         "[mine]* put mine never if 1"],
  ["reports a stored save",                   OLD, [...SAVING, stored(MINE)],                      "[mine] stored"],
  ["shows a save as the node has stored it",  OLD, [...SAVING, stored(MINE), observe(item("tidy", "3"))], "[tidy] stored"],
  ["reports a degraded save",                 OLD, [...SAVING, stored(MINE, true)],                "[mine] degraded"],
  ["warns until a majority has the save",     OLD, [...SAVING, stored(MINE, true), observe({ ...MINE, degraded: true })], "[mine] degraded"],
  ["then reports it as stored",               OLD, [...SAVING, stored(MINE, true), observe(MINE)], "[mine] stored"],
  ["ends the warning if the save is replaced", OLD, [...SAVING, type("more"), stored(MINE, true), observe(THIRD)], "[more]*"],
  ["warns until a majority has a delete",     OLD, [remove, confirm, failed("unknown"), observe(undefined, true)], "[] degraded"],
  ["then reports that as stored",             OLD, [remove, confirm, stored(undefined, true), observe()], "[] stored"],
  ["ignores a second click",                  OLD, [...SAVING, type("more"), save],                "[more]* put mine never if 1"],
  ["keeps what is typed during a save",       OLD, [...SAVING, type("more"), stored(MINE), save],  "[more]* put more never if 3"],
  ["keeps an undo during a save",             OLD, [...SAVING, type("old"), stored(MINE)],         "[old]* stored"],
  ["keeps the draft of a failed save",        OLD, [...SAVING, failed("not-applied")],             "[mine]* not-applied"],
  ["ignores a read from before a write",      OLD, [...SAVING, stored(MINE), { type: "observed", item: undefined, isDegraded: false, writeCount: 0 }], "[mine] stored"],

  ["writes nothing for an expiry",            OLD, [type("mine"), edit({ ttl: "5ms" })],            "[mine]*"],
  ["saves the text with the expiry",          OLD, [type("mine"), edit({ ttl: "5ms" }), save],      "[mine]* put mine 5 if 1"],
  ["saves an expiry without the value",       OLD, [edit({ ttl: "5ms" }), save],                    "[old]* touch 5"],
  ["saves no TTL without a unit",             OLD, [type("mine"), edit({ ttl: "30" }), save],      "[mine]*"],
  ["saves no malformed TTL",                  OLD, [edit({ ttl: "-1h" }), save],                   "[old]*"],
  ["writes nothing for a file",               OLD, [edit({ file: FILE })],                         "[old]*"],
  ["saves a file",                            OLD, [edit({ file: FILE }), save],                   "[old]* put file never if 1"],

  ["asks about a known conflict",             OLD, [type("mine"), observe(THEIRS), save],          "[mine]* save? modified"],
  ["asks about a reported conflict",          OLD, [...SAVING, conflict(THEIRS)],                  "[mine]* save? modified"],
  ["overwrites with the current text",        OLD, [...SAVING, conflict(THEIRS), type("more"), confirm], "[more]* put more never if 2"],
  ["overwrites no version after the question", OLD, [...SAVING, conflict(THEIRS), observe(THIRD), confirm], "[mine]* put mine never if 2"],
  ["asks again about a third version",        OLD, [...SAVING, conflict(THEIRS), confirm, conflict(THIRD)], "[mine]* save? modified-again"],
  ["can then overwrite a busy key",           OLD, [...SAVING, conflict(THEIRS), confirm, conflict(THIRD), confirm], "[mine]* put mine never if *"],
  ["keeps the draft on Cancel",               OLD, [...SAVING, conflict(THEIRS), cancel],          "[mine]*"],
  ["follows the key after an undo",           OLD, [type("mine"), observe(THEIRS), type("old")],   "[theirs]"],
  ["follows it after a TTL is cleared",       OLD, [edit({ ttl: "1h" }), observe(THEIRS), edit({ ttl: "" })], "[theirs]"],
  ["follows it after a file is removed",      OLD, [edit({ file: FILE }), observe(), edit({ file: undefined })], "[]"],
  ["withdraws a question after an undo",      OLD, [...SAVING, conflict(THEIRS), type("old")],     "[theirs]"],
  ["asks nothing about a save that is undone", OLD, [...SAVING, type("old"), conflict(THEIRS)],    "[theirs]"],
  ["follows the key after a failed delete",   OLD, [remove, observe(THEIRS), confirm, failed("not-applied")], "[theirs] not-applied"],
  ["asks anew if the key goes meanwhile",     OLD, [...SAVING, conflict(THEIRS), confirm, conflict()], "[mine]* save? gone"],

  ["keeps an expiry time that it has seen",   OLD, [...SAVING, conflict(item("theirs", "2", HOUR_MS)), confirm], "[mine]* put mine keep if 2"],
  ["follows the value beside a new TTL",      OLD, [edit({ ttl: "5ms" }), observe(THEIRS), save],  "[theirs]* touch 5"],
  ["reports a touch of a busy key",           OLD, [...TOUCHING, stored(THEIRS), observe(THIRD)],  "[third] stored"],
  ["touches once an edit is undone",          OLD, [...SAVING, conflict(THEIRS), edit({ ttl: "5ms" }), type("old"), save], "[theirs]* touch 5"],
  ["overwrites no value that a touch has kept", OLD, [...TOUCHING, type("mine"), stored(THEIRS), save], "[mine]* save? modified"],
  ["builds on a touch of its own value",      OLD, [...TOUCHING, type("mine"), stored(item("old", "2", 5)), save], "[mine]* put mine keep if 2"],
  ["asks if a touch finds no key",            OLD, [...TOUCHING, conflict(), confirm],             "[old]* put old 5 if absent"],

  ["asks before it restores a key",           EXPIRING, [...SAVING, conflict()],                   "[mine]* save? gone"],
  ["restores a key with its TTL",             EXPIRING, [...SAVING, conflict(), confirm],          `[mine]* put mine ${HOUR_MS} if absent`],
  ["restores a key with a new expiry",        EXPIRING, [edit({ ttl: "never" }), observe(), save, confirm], "[old]* put old never if absent"],

  ["asks before a delete",                    OLD, [remove],                                       "[old] delete? irreversible"],
  ["keeps a question while the key changes",  OLD, [remove, observe(THEIRS)],                      "[old] delete? irreversible"],
  ["deletes no unseen version",               OLD, [remove, observe(THEIRS), confirm],             "[old] delete if 1"],
  ["follows the key after Cancel",            OLD, [remove, observe(THEIRS), cancel],              "[theirs]"],
  ["deletes on condition of the base",        OLD, [remove, confirm],                              "[old] delete if 1"],
  ["deletes despite a conflict",              OLD, [remove, confirm, conflict(THEIRS), confirm],   "[old] delete if 2"],
  ["accepts that a key is gone already",      OLD, [remove, confirm, conflict()],                  "[] stored"],

  ["reports an unknown outcome",              OLD, [...SAVING, failed("unknown"), observe(item("old", "1"))], "[mine]* unknown"],
  ["recognizes its own write in a read",      OLD, [...SAVING, failed("unknown"), observe(MINE)],  "[mine] stored"],
  ["says if only a degraded read has it",     OLD, [...SAVING, failed("unknown"), observe({ ...MINE, degraded: true })], "[mine] degraded"],
  ["recognizes it in a conflict",             OLD, [...SAVING, failed("partial"), save, conflict(MINE)], "[mine] stored"],
  ["continues from its own write",            OLD, [...SAVING, failed("unknown"), type("more"), save, conflict(MINE)], "[more]* put more never if 3"],
  ["takes no other write for its own",        OLD, [...SAVING, failed("unknown"), observe(THEIRS)], "[mine]* unknown"],
  ["takes no other expiry for its own",       OLD, [edit({ ttl: "1h" }), save, failed("unknown"), observe(item("old", "2"))], "[old]* unknown"],
  ["deletes its own write that it sees late", OLD, [...SAVING, failed("unknown"), remove, observe(MINE), confirm], "[mine] delete if 3"],
  ["recognizes its own delete",               OLD, [remove, confirm, failed("unknown"), observe()], "[] stored"],

  ["asks without a majority",                 OLD, [...SAVING, noMajority],                        "[mine]* save? no-majority"],
  ["then lets the write degrade",             OLD, [...SAVING, noMajority, confirm],               "[mine]* put mine never if 1, degradable"],
  ["asks before an overwrite degrades",       OLD, [...SAVING, conflict(THEIRS), confirm, noMajority], "[mine]* save? no-majority"],
  ["lets a touch degrade",                    OLD, [...TOUCHING, noMajority, observe(THEIRS), confirm], "[old]* touch 5, degradable"],
  ["cannot keep an expiry without one",       EXPIRING, [...SAVING, noMajority],                   "[mine]* not-applied"],

  ["creates only an absent key",              undefined, SAVING,                                   "[mine]* put mine never if absent"],
  ["refuses to create an existing key",       undefined, [...SAVING, conflict(THEIRS)],            "[mine]* not-applied"],
  ["recognizes a key that it has created",    undefined, [...SAVING, failed("unknown"), save, conflict({ ...MINE, contentType: "text/plain; charset=utf-8" })], "[mine] stored"],
  ["takes no broken object for text",         undefined, [type('{"a": 1,}'), save],                '[{"a": 1,}]*'],
  ["takes no broken array for text",          undefined, [type(" [1 2]"), save],                   "[ [1 2]]*"],
  ["takes no broken string for text",         undefined, [type('"a'), save],                       '["a]*'],
  ["stores either as text if told to",        undefined, [type("[x]"), edit({ contentType: "text/plain" }), save], "[[x]]* put [x] never if absent"],
  ["does not save invalid JSON",              undefined, [edit({ contentType: "application/json" }), ...SAVING], "[mine]*"],
];

describe("transition()", () => {
  for (const [behaviour, opened, steps, expected] of CASES) {
    it(behaviour, () => {
      const state = steps.reduce<EditorState>(
        (current, step) => transition(current, typeof step === "function" ? step(current) : step),
        open("k", opened),
      );

      expect(describeState(state)).to.equal(expected);
    });
  }
});
