// Reads the committed page as its reader does, and shares no code with the generator.
import { readFileSync } from "node:fs";
import { type ClientOptions, createClient, type Transaction } from "@dnd/client";
import { expect } from "chai";
import { REFERENCE_PAGE_URL } from "./reference.ts";

const PAGE = readFileSync(REFERENCE_PAGE_URL, "utf8");

/** The compiler keeps these two lists complete. `inOrder` is internal. */
const CLIENT_OPTIONS: Record<Exclude<keyof ClientOptions, "inOrder">, true> = {
  urls: true,
  token: true,
  timeoutMs: true,
  consistency: true,
  onDegraded: true,
  autoBatch: true,
  fetch: true,
  ca: true,
  cert: true,
  key: true,
};
const TRANSACTION_METHODS: Record<keyof Transaction, true> = {
  get: true,
  entry: true,
  list: true,
  put: true,
  delete: true,
  increment: true,
  patch: true,
  touch: true,
};

const BUILT_IN_TYPES = new Set(
  `AbortSignal AsyncGenerator AsyncIterable AsyncIterableIterator ArrayBuffer Error Headers
  Iterable Pick Promise RequestInit Response Uint8Array`.split(/\s+/),
);

/** The text under each heading of the client's sections, by that heading. */
const SECTIONS = new Map(
  PAGE.slice(PAGE.indexOf("## Client methods"), PAGE.indexOf("## Client behaviour"))
    .split(/^##+ /m)
    .map((section) => [section.slice(0, section.indexOf("\n")), section]),
);

/** Returns the types of dnd that a section names in its signatures and its column of types. */
function typesOf(section: string): string[] {
  const [, signatures = ""] = /^```text\n(.*?)^```/ms.exec(section) ?? [];
  const typeCells = section.match(/(?<=^\| `\w+\??` +\| ).*?(?= \| )/gm) ?? [];

  // The options of a method are in its table.
  const code = [signatures.replace(/options\??: .*\): /g, ""), ...typeCells].join("\n");
  return (code.match(/\b[A-Z]\w+/g) ?? []).filter((name) => !BUILT_IN_TYPES.has(name));
}

describe("The reference of the client", () => {
  it("has a section for every method, and lists it in the index", async () => {
    await using client = createClient({ urls: ["http://127.0.0.1:6080"] });
    const headings = [
      "createClient()",
      ...Object.keys(client).map((name) => `dnd.${name}()`),
      ...Object.keys(TRANSACTION_METHODS).map((name) => `tx.${name}()`),
    ];

    expect(headings).to.include("dnd.get()");
    expect([...SECTIONS.keys()]).to.include.members(headings);
    for (const heading of headings) {
      const anchor = heading.replace(/\W/g, "").toLowerCase();
      expect(SECTIONS.get("Client methods"), heading).to.include(`](#${anchor})`);
    }
  });

  it("describes every public option of createClient()", () => {
    const described = SECTIONS.get("createClient()")?.match(/(?<=^\| `)\w+(?=` .*\. +\|$)/gm);

    expect(described).to.have.members(Object.keys(CLIENT_OPTIONS));
  });

  it("links every type that a method or another type names to its section", () => {
    const otherAnchors = new Map([
      ["Client", "client-methods"],
      ["DndErrorCode", "errors"],
    ]);

    const problems = [...SECTIONS].flatMap(([heading, section]) =>
      typesOf(section)
        .filter((type) => type !== heading)
        .filter((type) => {
          const isDescribed = SECTIONS.has(type) || otherAnchors.has(type);
          const anchor = otherAnchors.get(type) ?? type.toLowerCase();
          return !isDescribed || !section.includes(`](#${anchor})`);
        })
        .map((type) => `${type} in ${heading}`),
    );

    expect(typesOf(SECTIONS.get("dnd.delete()") ?? "")).to.include("DeleteResult");
    expect(problems).to.deep.equal([]);
  });
});
