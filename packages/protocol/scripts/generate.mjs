// Generates the files in generated/ from the .proto files, using protobufjs-cli.
//
//     npx nx run protocol:generate       writes the files
//     npx nx run protocol:schema-check   fails if they are out of date; part of `npm run lint`
//
// The codecs are JavaScript and pbts emits a declaration file, but tsc copies neither to dist. Both
// are therefore saved as TypeScript, so that building the package needs no step other than tsc.
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs, promisify } from "node:util";
import { emitCodecs } from "./emit_codecs.mjs";

const require = createRequire(new URL("../../../tools/on_demand/protobuf/", import.meta.url));
const cli = require("protobufjs-cli");

const PROTO_ROOT = fileURLToPath(new URL("../proto", import.meta.url));
const OUTPUT_DIRECTORY = fileURLToPath(new URL("../generated", import.meta.url));
const BANNER =
  "// Generated from proto/ by `nx run protocol:generate`. Do not edit.\n/* eslint-disable */\n";

const pbjs = promisify(cli.pbjs.main);
const pbts = promisify(cli.pbts.main);

const fileNames = await readdir(join(PROTO_ROOT, "dnd/v1"));
const files = fileNames.sort().map((name) => join(PROTO_ROOT, "dnd/v1", name));

/** Returns the messages of the schema, in the form that `emitCodecs` takes. */
async function parseMessages() {
  const schema = JSON.parse(await pbjs(["--target=json", `--path=${PROTO_ROOT}`, ...files]));
  const definitions = schema.nested.dnd.nested.v1.nested;
  const toField = ([name, { id, type, rule, options }]) => ({
    name,
    id,
    type: definitions[type]?.values ? "enum" : type,
    label: options?.proto3_optional ? "optional" : (rule ?? "implicit"),
  });

  return Object.entries(definitions)
    .filter(([, { fields }]) => fields !== undefined)
    .map(([name, { fields }]) => ({ name, fields: Object.entries(fields).map(toField) }));
}

async function generateTypes() {
  const source = await pbjs([
    "--target=static-module",
    "--wrap=esm",
    "--root=dnd",
    `--path=${PROTO_ROOT}`,
    "--alt-comment",
    "--force-number",
    "--null-semantics",
    "--no-convert",
    "--no-create",
    "--no-decode",
    "--no-delimited",
    "--no-encode",
    "--no-service",
    "--no-typeurl",
    "--no-verify",
    ...files,
  ]);

  // pbts reads the JSDoc comments of a file.
  const directory = await mkdtemp(join(tmpdir(), "dnd-protocol-"));
  try {
    const sourceFile = join(directory, "schema.js");
    await writeFile(sourceFile, source);
    const declarations = await pbts(["--main", sourceFile]);

    const ambient = declarations.replace(
      /^(export )?namespace dnd/m,
      "export declare namespace dnd",
    );
    return `${BANNER}${ambient.trim()}\n`;
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Lists the type of every field, for `checkMessage`. A repeated field's type ends in `[]`. */
function generateFields(messages) {
  const describe = ({ name, type, label }) =>
    `${name}: "${type}${label === "repeated" ? "[]" : ""}"`;
  const lines = messages.map(
    ({ name, fields }) => `  ${name}: { ${fields.map(describe).join(", ")} },\n`,
  );
  const declaration = "export const FIELD_TYPES: Record<string, Record<string, string>>";
  return `${BANNER}${declaration} = {\n${lines.join("")}};\n`;
}

const { values: flags } = parseArgs({ options: { check: { type: "boolean" } } });
const messages = await parseMessages();
const outputs = {
  "codecs.ts": `${BANNER}// @ts-nocheck\n${emitCodecs(messages)}`,
  "fields.ts": generateFields(messages),
  "types.ts": await generateTypes(),
};

for (const [name, content] of Object.entries(outputs)) {
  const path = join(OUTPUT_DIRECTORY, name);
  if (!flags.check) {
    await writeFile(path, content);
  } else if ((await readFile(path, "utf8")) !== content) {
    console.error(`generated/${name} is out of date: run \`npx nx run protocol:generate\``);
    process.exitCode = 1;
  }
}
