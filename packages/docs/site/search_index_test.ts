import { expect } from "chai";
import { readDocs } from "../read_docs.ts";
import { createSearch, type Search, type SearchEntry } from "./search_index.ts";

/** What a reader types, and a section that must be among the first five results. */
const QUERIES = {
  "how do I back up my data?": /^backup\.md/,
  "restoring backups": /^backup\.md/,
  "remove a node": /#removing-a-node/,
  "make keys expire": /#time-to-live/,
  "set up TLS": /tls$/,
  "compare-and-swap": /#conditional-writes/,
  "rolling upgrade": /#rolling-restarts/,
  "--replace-after": /#automatic-re-replication/,
  ifMatch: /#conditional-writes/,
  snapsh: /snapshot/,
  kubernets: /^kubernetes\.md/,
};

describe("The search of the manual", () => {
  let entries: SearchEntry[];
  let search: Search;

  before(() => {
    entries = JSON.parse(readDocs("search.json")?.body ?? "") as SearchEntry[];
    search = createSearch(entries);
  });

  for (const [query, expected] of Object.entries(QUERIES)) {
    it(`finds "${query}"`, () => {
      const hrefs = search(query)
        .slice(0, 5)
        .map(({ href }) => href);

      expect(
        hrefs.some((href) => expected.test(href)),
        hrefs.join(", "),
      ).to.equal(true);
    });
  }

  it("finds every method first, with or without its receiver and its parentheses", () => {
    const methods = entries.filter(
      ({ href, title }) => /^reference/.test(href) && /\(\)$/.test(title),
    );

    const misses = methods.flatMap(({ title }) => {
      const call = title.replace("()", "");
      // A name alone means the method of the client, and not that of a transaction.
      const names = title.startsWith("tx.") ? [call] : [call, call.replace("dnd.", "")];
      return names
        .flatMap((name) => [name, name.toLowerCase(), `${name}(`, `${name}()`, `${name}("a.b")`])
        .filter((query) => search(query)[0]?.title !== title);
    });

    expect(methods).to.have.length.above(30);
    expect(misses).to.deep.equal([]);
  });

  it("finds a method of a client that has another name", () => {
    expect(search("client.get")[0]?.title).to.equal("dnd.get()");
  });

  it("finds nothing for an unknown word, even in a question", () => {
    expect(search("what is the xyzzy?")).to.deep.equal([]);
    expect(search("(*")).to.deep.equal([]);
  });
});
