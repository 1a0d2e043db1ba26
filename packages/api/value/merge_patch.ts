// JSON Merge Patch (RFC 7396) on JSON text.
//
// A patch must not change the parts of a document that it does not name. `JSON.parse` would round
// large numbers, and parsers that avoid this, such as lossless-json, build plain objects, which
// reorder members with numeric names. Here objects become Maps, and every other value stays source
// text, since a merge patch never looks inside one. Of duplicate members the last one counts.
import { decodeUtf8 } from "./codec.ts";
import { checkJsonDepth, scanJson } from "./json.ts";

/** The members of an object by the JSON of their names, or the source text of any other value. */
export type JsonTree = Map<string, JsonTree> | string;

/** The algorithm of RFC 7396, section 2. It modifies `target`. */
export function mergePatch(target: JsonTree | undefined, patch: JsonTree): JsonTree {
  if (typeof patch === "string") {
    return patch;
  }

  const members = target instanceof Map ? target : new Map<string, JsonTree>();
  for (const [name, value] of patch) {
    if (value === "null") {
      members.delete(name);
    } else {
      members.set(name, mergePatch(members.get(name), value));
    }
  }
  return members;
}

/** @throws if the bytes are not JSON, or are nested too deeply */
export function parseTree(bytes: Uint8Array): JsonTree {
  const text = decodeUtf8(bytes) ?? "";
  // `scanJson` does not validate its input, so parse the text once to reject malformed JSON.
  checkJsonDepth(text);
  JSON.parse(text);

  let root: JsonTree = "null";
  const openObjects: Map<string, JsonTree>[] = [];
  let memberName: string | undefined;
  let openArray: { start: number; depth: number } | undefined;

  const add = (value: JsonTree) => {
    if (memberName === undefined) {
      root = value;
    } else {
      openObjects.at(-1)?.set(memberName, value);
      memberName = undefined;
    }
  };

  scanJson(text, (start, end, depth) => {
    const first = text[start];
    if (openArray !== undefined) {
      if (first === "]" && depth === openArray.depth) {
        add(text.slice(openArray.start, end));
        openArray = undefined;
      }
    } else if (first === "[") {
      openArray = { start, depth };
    } else if (first === "{") {
      const members = new Map<string, JsonTree>();
      add(members);
      openObjects.push(members);
    } else if (first === "}") {
      openObjects.pop();
    } else if (first !== "," && first !== ":") {
      const token = text.slice(start, end);
      if (openObjects.length > 0 && memberName === undefined) {
        // Only escapes give a name several spellings.
        memberName = token.includes("\\") ? JSON.stringify(JSON.parse(token)) : token;
      } else {
        add(token);
      }
    }
  });
  return root;
}

/** Returns the JSON text of a tree. */
export function serializeTree(node: JsonTree = ""): string {
  if (typeof node === "string") {
    return node;
  }

  // Concatenate instead of calling `join`, which would copy a value once per level of nesting.
  let members = "";
  for (const [name, value] of node) {
    members += `${members === "" ? "" : ","}${name}:${serializeTree(value)}`;
  }
  return `{${members}}`;
}
