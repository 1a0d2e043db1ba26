// JSON Merge Patch (RFC 7396) on JSON text.
//
// A patch must not change the parts of a document that it does not name. `JSON.parse` would round
// large numbers, and parsers that avoid this, such as lossless-json, build plain objects, which
// reorder members with numeric names. Here objects become Maps, and every other value stays source
// text, since a merge patch never looks inside one.
import { checkJsonDepth, scanJson } from "./json.ts";

/** The members of an object, or the source text of any other value. */
type Node = Map<string, Node> | string;

/**
 * Applies a merge patch. Numbers, strings and arrays keep their exact text. Of duplicate members
 * the last one counts, as in `JSON.parse`.
 *
 * @param target a JSON text, or undefined if there is no document yet
 * @throws {SyntaxError} if either text is not JSON
 * @throws {RangeError} if either text is nested more than 512 levels deep
 * @example
 * ```ts
 * import { applyMergePatch } from "@dnd/api";
 *
 * console.log(applyMergePatch('{"a":1,"b":2}', '{"a":null,"c":3}')); // {"b":2,"c":3}
 * ```
 */
export function applyMergePatch(target: string | undefined, patch: string): string {
  return serialize(merge(target === undefined ? undefined : parse(target), parse(patch)));
}

/** The algorithm of RFC 7396, section 2. It modifies `target`. */
function merge(target: Node | undefined, patch: Node): Node {
  if (typeof patch === "string") {
    return patch;
  }

  const members = target instanceof Map ? target : new Map<string, Node>();
  for (const [name, value] of patch) {
    if (value === "null") {
      members.delete(name);
    } else {
      members.set(name, merge(members.get(name), value));
    }
  }
  return members;
}

function parse(text: string): Node {
  // `scanJson` does not validate its input, so parse the text once to reject malformed JSON.
  checkJsonDepth(text);
  JSON.parse(text);

  let root: Node = "null";
  const openObjects: Map<string, Node>[] = [];
  let memberName: string | undefined;
  let openArray: { start: number; depth: number } | undefined;

  const add = (value: Node) => {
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
      const members = new Map<string, Node>();
      add(members);
      openObjects.push(members);
    } else if (first === "}") {
      openObjects.pop();
    } else if (first !== "," && first !== ":") {
      const token = text.slice(start, end);
      if (openObjects.length > 0 && memberName === undefined) {
        memberName = JSON.parse(token) as string;
      } else {
        add(token);
      }
    }
  });
  return root;
}

function serialize(node: Node): string {
  if (typeof node === "string") {
    return node;
  }

  // `join` would copy a nested value once for each level around it. Concatenation copies nothing.
  let members = "";
  for (const [name, value] of node) {
    members += `${members === "" ? "" : ","}${JSON.stringify(name)}:${serialize(value)}`;
  }
  return `{${members}}`;
}
