import { expect } from "chai";
import { readDocs } from "../read_docs.ts";
import { createSearch, type Search, type SearchEntry } from "./search_index.ts";

/** A query that has a name, and the heading of the section that must be the first result. */
const HEADING_BY_QUERY = {
  "call dnd.get": "dnd.get()",
  "how do I use dnd.transact?": "dnd.transact()",
  "await client.deletePrefix('a/')": "dnd.deletePrefix()",
  "db.list({ prefix })": "dnd.list()",
  "dnd.put(key, await dnd.entry(other))": "dnd.put()",
  "tx.put with a ttl": "tx.put()",
  "what does entry() return": "dnd.entry()",
  "options for createClient": "createClient()",
  "dnd status": "dnd status",
  "dnd get": "dnd get",
  "dnd stat": "dnd status",
  "run dnd snapshot restore": "dnd snapshot restore",
  "dnd ring set --replicas 5": "dnd ring set",
  "dnd forget db3": "dnd forget",
  "POST /batch": "POST /batch",
  "GET /kv": "GET /kv",
  "GET /kv/user1": "GET /kv/{key}",
  "curl localhost:6000/health/ready": "GET /health/ready",
  "what does --replace-after do": "Options",
  "--zone flag": "Options",
  DND_DATA_DIR: "Options",
  DND_URL: "Commands",
  "precondition-failed": "Errors",
  "I got too-many-requests": "Errors",
  dnd_degraded_requests_total: "Metrics",
  "alert DndNodeDead is firing": "DndNodeDead",
  DndError: "DndError",
};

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
  "the touch method": /#dndtouch$/,
  "doctor command": /#dnd-doctor$/,
  "exit codes": /#signals-and-exit-codes$/,
  "import/export": /^backup\.md/,
  "install dnd": /#install$/,
  "upgrade dnd": /#rolling-restarts/,
  "dnd transactions": /^guide\.md#transactions$/,
  "dnd behind nginx": /#nginx$/,
  "migrate from redis to dnd": /^redis_migration\.md/,
  "fencing token": /#fencing-tokens$/,
  "clock skew": /#dndclockskew$/,
  "disk is full": /#disk-space$/,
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

  for (const [query, heading] of Object.entries(HEADING_BY_QUERY)) {
    it(`lists ${heading} first for "${query}"`, () => {
      expect(search(query)[0]?.title).to.equal(heading);
    });
  }

  it("finds every method, command, route and alert first, also within a sentence", () => {
    const headings = entries
      .filter(({ href }) => /^(reference|monitoring)/.test(href))
      .map(({ title }) => title)
      .filter((title) => /^(dnd[ .]|tx\.|Dnd|[A-Z]+ \/\w)/.test(title));

    const misses = headings.filter((title) => search(`why use ${title}?`)[0]?.title !== title);

    expect(headings).to.have.length.above(100);
    expect(misses).to.deep.equal([]);
  });

  it("does not take the name of the product for that of an alert", () => {
    const titles = ["dnd", "what is dnd", "dnd on kubernetes"].map(
      (query) => search(query)[0]?.title,
    );

    expect(titles.filter((title) => title?.startsWith("Dnd"))).to.deep.equal([]);
  });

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
