// The contract suite covers transactions on real nodes. These tests script each send.
import type { TransactionOperation } from "@dnd/api";
import { expect } from "chai";
import { createScriptedClient, rejectionOf, respond } from "../_test_utils.ts";
import type { Client } from "../create_client.ts";
import type { FetchResponse } from "./runtime/http_client.ts";

type Reply = () => FetchResponse | Promise<FetchResponse>;

const INCREMENTS: TransactionOperation[] = ["a", "b"].map((key) => ({ op: "increment", key }));

const lost: Reply = () => Promise.reject(new Error("Connection reset"));
const succeeded = (result: object): Reply => {
  return () => respond(200, { results: INCREMENTS.map(() => ({ etag: '"1"', ...result })) });
};

describe("transaction() of the HTTP client", () => {
  let client: Client;
  let sends: { host: string; attempt: string | null; idempotencyKey: string | null }[];

  /** Creates a client whose transactions get these replies, in order. */
  function connect(...replies: Reply[]): void {
    sends = [];
    const fetch = async (url: string, { headers }: RequestInit) => {
      const { host, pathname, searchParams } = new URL(url);
      if (pathname !== "/transaction") {
        const response = respond(200, {});
        (response.headers as Headers).set("dnd-time", String(Date.now()));
        return response;
      }
      const idempotencyKey = new Headers(headers).get("idempotency-key");
      sends.push({ host, attempt: searchParams.get("attempt"), idempotencyKey });
      return (replies.shift() ?? lost)();
    };
    client = createScriptedClient({ urls: ["http://a", "http://b"], fetch, inOrder: true });
  }

  afterEach(() => client.close());

  it("hedges a transaction on another node, with the same idempotency key", async () => {
    connect(() => new Promise(() => {}), succeeded({ status: 200, value: 1 }));

    const results = await client.transaction(INCREMENTS);

    expect(results.map(({ value }) => value)).to.deep.equal([1, 1]);
    const idempotencyKey = sends[0]?.idempotencyKey ?? "a key";
    expect(sends).to.deep.equal([
      { host: "a", attempt: "1", idempotencyKey },
      { host: "b", attempt: "2", idempotencyKey },
    ]);
  });

  it("ignores a first answer without a change, if a later send may have made one", async () => {
    let answerFirst = () => {};
    const isHedged = new Promise<void>((resolve) => (answerFirst = resolve));
    const deleted = succeeded({ status: 204, existed: true });
    connect(
      () => isHedged.then(succeeded({ status: 204, existed: false })),
      () => (answerFirst(), lost()),
      deleted,
    );

    const results = await client.transaction(
      INCREMENTS.map(({ key }) => ({ op: "delete", key, ifNoneMatch: "old" })),
    );

    expect(results[0]).to.include({ existed: true });
  });

  it("reports a failed operation as not applied, even after a lost response", async () => {
    const problem = { code: "out-of-range", outcome: "not-applied", index: 1 };
    connect(lost, () => respond(409, problem));

    expect(await rejectionOf(client.transaction(INCREMENTS))).to.include(problem);
  });

  it("reports a body that a proxy has refused as too large, and not applied", async () => {
    connect(() => new Response("<html>Request Entity Too Large</html>", { status: 413 }));

    const error = await rejectionOf(client.transaction(INCREMENTS));

    expect(error).to.include({ code: "body-too-large", outcome: "not-applied" });
    expect(sends).to.have.lengthOf(1);
  });

  it("reports an unknown outcome if no send is answered", async () => {
    connect();

    const error = await rejectionOf(client.transaction(INCREMENTS, { timeoutMs: 500 }));

    expect(error).to.include({ outcome: "unknown", index: undefined });
  });
});
