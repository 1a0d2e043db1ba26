// Checks the .proto files, and that the code which depends on them is in step with them.
import { readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";
import * as fc from "fast-check";
import protobuf from "protobufjs";
import { decode, encode } from "./codec.ts";
import type { MessageName } from "./messages.ts";
import { PROTOCOL_VERSION } from "./protocol_version.ts";
import { RPC_NAMES, rpcPath } from "./rpc.ts";

const PACKAGE_ROOT = fileURLToPath(new URL(".", import.meta.url));
const require = createRequire(import.meta.url);

/** Parses the schema through the package's `exports`, as a dependent would. */
function loadSchema(): protobuf.Namespace {
  const root = new protobuf.Root();
  root.resolvePath = (_importer, path) => require.resolve(`@dnd/protocol/proto/${path}`);

  const fileNames = readdirSync(join(PACKAGE_ROOT, "proto/dnd/v1"));
  root.loadSync(fileNames.map((name) => `dnd/v1/${name}`)).resolveAll();
  return root.lookup(`dnd.v${PROTOCOL_VERSION}`) as protobuf.Namespace;
}

const ANY_SCALAR: Record<string, fc.Arbitrary<unknown>> = {
  bool: fc.boolean(),
  bytes: fc.uint8Array({ maxLength: 3 }).map((bytes) => Buffer.from(bytes)),
  double: fc.double(),
  fixed32: fc.nat(2 ** 32 - 1),
  string: fc.string({ unit: "binary", maxLength: 3 }),
  uint32: fc.nat(2 ** 32 - 1),
  uint64: fc.maxSafeNat(),
};

/** Nests only a few levels, because a message may contain its own type. */
function anyMessage(type: protobuf.Type, levels = 3): fc.Arbitrary<object> {
  const fields = (levels === 0 ? [] : type.fieldsArray).map((field) => {
    const value =
      field.resolvedType instanceof protobuf.Type
        ? anyMessage(field.resolvedType, levels - 1)
        : (ANY_SCALAR[field.type] ?? fc.nat(3));
    return [field.name, field.repeated ? fc.array(value, { maxLength: 2 }) : value] as const;
  });
  return fc.record(Object.fromEntries(fields), { requiredKeys: [], noNullPrototype: true });
}

describe("the protobuf schema", () => {
  const schema = loadSchema();
  const service = schema.lookupService("PeerService");
  const messages = schema.nestedArray.filter((item) => item instanceof protobuf.Type);

  it("declares exactly the RPCs in RPC_NAMES", () => {
    expect(Object.keys(service.methods)).to.deep.equal(RPC_NAMES);
  });

  it("declares the service that rpcPath addresses", () => {
    const qualifiedName = service.fullName.replace(/^\./, "");

    expect(rpcPath("Read")).to.equal(`/${qualifiedName}/Read`);
  });

  // The keyword tells a reader of the schema that `decode` may leave the field undefined.
  it("marks every singular message field as optional", () => {
    const messageFields = messages
      .flatMap((message) => message.fieldsArray)
      .filter((field) => field.resolvedType instanceof protobuf.Type);

    // The parser represents an optional field as a oneof with a single member.
    const unmarked = messageFields.filter((field) => !field.repeated && field.partOf === null);
    expect(unmarked.map((field) => field.fullName)).to.deep.equal([]);
  });

  it("has codecs that agree with those that protobufjs derives from it", async () => {
    for (const type of messages) {
      const name = type.name as MessageName;
      const agrees = (first: object, second: object) => {
        // Join two messages, which a decoder must merge.
        const bytes = Buffer.concat([first, second].map((each) => type.encode(each).finish()));
        const expected = type.toObject(type.decode(bytes), { defaults: true, longs: Number });

        expect(Buffer.concat([encode(name, first), encode(name, second)])).to.deep.equal(bytes);
        expect(decode(name, bytes)).to.deep.equal(expected);
      };
      await fc.assert(fc.property(anyMessage(type), anyMessage(type), agrees), { numRuns: 20 });
    }
  });
});
