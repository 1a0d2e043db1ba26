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
  let search: Search;

  before(() => {
    search = createSearch(JSON.parse(readDocs("search.json")?.body ?? "") as SearchEntry[]);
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

  it("finds nothing for an unknown word, even in a question", () => {
    expect(search("what is the xyzzy?")).to.deep.equal([]);
    expect(search("(*")).to.deep.equal([]);
  });
});
