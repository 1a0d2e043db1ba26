import { createHash } from "node:crypto";
import { DndError } from "@dnd/api";
import { internalKey } from "@dnd/protocol";
import { expect } from "chai";
import { pino } from "pino";
import { withRedactedKeys } from "./redaction.ts";

const SECRET = "Xk3v9QpL";

function log(message: string, fields: object = {}): string {
  let output = "";
  const write = (line: string) => (output += line);
  withRedactedKeys(pino({}, { write })).warn(fields, message);
  return output;
}

describe("withRedactedKeys", () => {
  const namespacesByKey = {
    [`redis/0/sess:${SECRET}`]: "redis/0/sess:",
    [`redis/0/${SECRET}`]: "redis/0/",
    [`session/${SECRET}/cart`]: "session/",
    [`${SECRET}:cart`]: "",
    [`a" cluster "${SECRET}"\n\\`]: "",
    "redis/0/sess:": "redis/0/",
    "XkTvbQpL:cart": "",
    [`PHPREDIS_SESSION:${SECRET}`]: "PHPREDIS_SESSION:",
    "user/": "",
    a: "",
  };

  for (const [key, namespace] of Object.entries(namespacesByKey)) {
    it(`keeps only the namespace and a hash of ${JSON.stringify(key)}`, () => {
      const hash = createHash("sha256").update(key).digest("hex").slice(0, 8);
      const register = internalKey("p", key);

      const line = log(`Lost ${JSON.stringify(key)}: db2 lost ${JSON.stringify(register)}`);

      expect(line).to.include(`"Lost <${namespace}#${hash}>: db2 lost <${namespace}#${hash}>"`);
    });
  }

  it("redacts stacks, causes, properties and nested fields, and leaves the error intact", () => {
    const cause = new Error(`Cannot store "${SECRET}": disk full`);
    const error = new AggregateError([cause], `Cannot write "${SECRET}"`, { cause });
    Object.assign(error, { key: SECRET, code: "EIO" });
    cause.cause = error;

    const line = log("failed", { err: error, issues: [{ message: cause.message }] });

    expect(line).not.to.include(SECRET);
    expect(line).to.include("disk full").and.include("EIO").and.include("redaction_test");
    expect(error.message).to.include(SECRET);
  });

  it("redacts a key whose quotes are not escaped", () => {
    for (const key of [`a"${SECRET}`, `"${SECRET}"`, `a": ${SECRET}`, `${SECRET}\\`]) {
      expect(log(`Cannot store "${key}": too late`)).to.match(/Cannot store <#\w{8}>: too late/);
    }
  });

  it("redacts a key in a message that was shortened", () => {
    for (const padding of ["", "x"]) {
      const key = '"'.repeat(1500) + SECRET + padding;
      const { message } = new DndError("timeout", `Cannot read ${JSON.stringify(key)}: timed out`);

      expect(log(message)).to.include("timed out").and.not.include(SECRET);
    }
  });

  it("keeps the name of a cluster", () => {
    expect(log('This node belongs to the cluster "staging"')).to.include("staging");
  });
});
