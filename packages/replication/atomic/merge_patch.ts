// JSON Merge Patch (RFC 7396) on JSON text.
//
// A patch must not change the parts of a document that it does not name. `JSON.parse` would round
// large numbers, and parsers that avoid this, such as lossless-json, build plain objects, which
// reorder members with numeric names. Here objects become Maps, and every other value stays source
// text, since a merge patch never looks inside one. Of duplicate members the last one counts.
import { checkJsonDepth, decodeUtf8, scanJson } from "@dnd/api";

/** The members of an object by the JSON of their names, or the source text of any other value. */
type Node = Map<string, Node> | string;

/** A placeholder for a patched JSON object that its `JsonDraft` has not serialized yet. */
const UNENCODED = new Uint8Array();

/** A smaller document is quick to parse, and does not displace `latest`. */
const MIN_KEPT_BYTES = 4096;

/** A parsed document. Its strings are slices, which keep `sourceBytes` of text in memory. */
interface Parsed {
  root: Node | undefined;
  sourceBytes: number;
}

/** The large document that was last patched, which the next round of its key need not parse. */
let latest: (Parsed & { encoded: Uint8Array }) | undefined;

/**
 * The JSON document that the updates of one round patch. It is parsed once, and encoded only when
 * its bytes are needed, so the cost of a further patch does not depend on the document's size.
 */
export class JsonDraft {
  #root: Node | undefined;
  #sourceBytes = 0;
  #encoded: Uint8Array | undefined;
  /**
   * The size of the encoded document. Until `isMeasured`, this is an estimate that includes the
   * whitespace and duplicate members of the source text.
   */
  #size = { bytes: 0, isMeasured: true };

  get isEmpty(): boolean {
    return this.#root === undefined;
  }

  /**
   * Patches the key's current value, and returns the next one, which only `encode` can read. If
   * that would exceed `maxBytes`, changes nothing and returns undefined.
   *
   * @throws if either value is not JSON, or is nested too deeply
   */
  patch(
    value: Uint8Array | undefined,
    patch: Uint8Array,
    maxBytes: number,
  ): Uint8Array | undefined {
    if (value === undefined || (value !== UNENCODED && value !== this.#encoded)) {
      ({ root: this.#root, sourceBytes: this.#sourceBytes } = takeParsed(value));
      this.#encoded = value;
      this.#size = { bytes: value?.length ?? 0, isMeasured: false };
    }

    const changes = parse(patch);
    const growth = growthOf(this.#root, changes);
    if (this.#size.bytes + growth > maxBytes && !this.#size.isMeasured) {
      this.#size = { bytes: sizeOf(this.#root), isMeasured: true };
    }
    if (this.#size.bytes + growth > maxBytes) {
      return undefined;
    }

    this.#root = merge(this.#root, changes);
    this.#sourceBytes += patch.length;
    this.#size.bytes += growth;
    this.#encoded = undefined;
    return this.#root instanceof Map ? UNENCODED : this.encode(UNENCODED);
  }

  /** Returns the bytes of the key's current value. */
  encode(value: Uint8Array): Uint8Array {
    return value === UNENCODED ? (this.#encoded ??= Buffer.from(serialize(this.#root))) : value;
  }

  /** Like `encode`, and passes the document on to a later draft. This one must not patch again. */
  finish(value: Uint8Array): Uint8Array {
    const encoded = this.encode(value);
    const isWorthKeeping =
      encoded.length >= MIN_KEPT_BYTES && this.#sourceBytes <= 2 * encoded.length;
    if (encoded === this.#encoded && isWorthKeeping) {
      latest = { encoded, root: this.#root, sourceBytes: this.#sourceBytes };
    }
    return encoded;
  }
}

/** Returns a document that the caller may modify. */
function takeParsed(value: Uint8Array | undefined): Parsed {
  const kept = latest;
  if (value !== undefined && kept !== undefined && Buffer.compare(kept.encoded, value) === 0) {
    latest = undefined;
    return kept;
  }
  return { root: value && parse(value), sourceBytes: value?.length ?? 0 };
}

/** Returns how many bytes `merge` would add. It visits only what the patch adds or removes. */
function growthOf(target: Node | undefined, patch: Node): number {
  if (typeof patch === "string" || !(target instanceof Map)) {
    return sizeOf(merge(undefined, patch)) - sizeOf(target);
  }

  let bytes = 0;
  let memberCount = target.size;
  for (const [name, value] of patch) {
    const addedCount = Number(value !== "null") - Number(target.has(name));
    memberCount += addedCount;
    bytes += addedCount * sizeOf(`${name}:,`);
    bytes += value === "null" ? -sizeOf(target.get(name)) : growthOf(target.get(name), value);
  }
  // Correct for the last member of an object, which lacks the comma that the loop has counted.
  return bytes + Number(target.size > 0) - Number(memberCount > 0);
}

function sizeOf(node: Node | undefined): number {
  return Buffer.byteLength(serialize(node));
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

function parse(bytes: Uint8Array): Node {
  const text = decodeUtf8(bytes) ?? "";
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
        // Only escapes give a name several spellings.
        memberName = token.includes("\\") ? JSON.stringify(JSON.parse(token)) : token;
      } else {
        add(token);
      }
    }
  });
  return root;
}

function serialize(node: Node = ""): string {
  if (typeof node === "string") {
    return node;
  }

  // Concatenate instead of calling `join`, which would copy a value once per level of nesting.
  let members = "";
  for (const [name, value] of node) {
    members += `${members === "" ? "" : ","}${name}:${serialize(value)}`;
  }
  return `{${members}}`;
}
