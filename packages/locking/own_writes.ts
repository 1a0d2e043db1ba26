// Predicts the effect of a write, so that the function of `transact()` can read its own writes.
// Only the node's own evaluation is ever stored. A write that the node will refuse, such as an
// increment of text, fails the commit, so it does not matter what is predicted for it.
import {
  type BatchOperation,
  decodeUtf8,
  decodeValue,
  isBytes,
  type Item,
  JSON_TYPE,
  scanJson,
} from "@dnd/api";

export type RawItem = Item<Uint8Array>;

/** A write whose value is encoded. */
export type Write =
  | Extract<BatchOperation, { op: "delete" | "touch" | "increment" }>
  | (Extract<BatchOperation, { op: "put" | "patch" }> & {
      value: Uint8Array;
      contentType?: string;
    });

const encoder = new TextEncoder();

/** Returns the state of a key after a write. It has no version before the commit. */
export function afterWrite(item: RawItem | undefined, write: Write): RawItem | undefined {
  if (write.op === "delete") {
    return undefined;
  }

  const modifiedAt = Date.now();
  const newExpiry = write.ttlMs === undefined ? undefined : modifiedAt + Math.ceil(write.ttlMs);
  const keptType = item?.contentType ?? JSON_TYPE;
  const stateOf = (value: Uint8Array, contentType: string, expiresAt: number | undefined) => {
    const state = {
      key: write.key,
      version: "",
      contentType,
      size: value.length,
      modifiedAt,
      value,
    };
    return expiresAt === undefined ? state : { ...state, expiresAt };
  };

  switch (write.op) {
    case "put":
      return stateOf(write.value, write.contentType ?? JSON_TYPE, newExpiry);
    case "touch":
      return item?.value && stateOf(item.value, keptType, newExpiry);
    case "increment": {
      const sum = Number(textOf(item) ?? 0) + (write.by ?? 1);
      const expiresAt = item === undefined ? newExpiry : item.expiresAt;
      return stateOf(encoder.encode(String(sum)), keptType, expiresAt);
    }
    case "patch": {
      const isJson = item?.value !== undefined && !isBytes(decodeValue(item.value, JSON_TYPE));
      const text = mergePatch(isJson ? textOf(item) : undefined, decodeUtf8(write.value) ?? "");
      return stateOf(encoder.encode(text), keptType, newExpiry ?? item?.expiresAt);
    }
  }
}

function textOf(item: RawItem | undefined): string | undefined {
  return item?.value && decodeUtf8(item.value);
}

/** The algorithm of RFC 7396, section 2, on JSON text, so that no number is rounded. */
function mergePatch(target: string | undefined, patch: string): string {
  const changes = membersOf(patch);
  if (changes === undefined) {
    return patch;
  }

  const members = membersOf(target ?? "") ?? new Map<string, string>();
  for (const [name, value] of changes) {
    if (value === "null") {
      members.delete(name);
    } else {
      members.set(name, mergePatch(members.get(name), value));
    }
  }
  return `{${Array.from(members, ([name, value]) => `${JSON.stringify(name)}:${value}`).join()}}`;
}

/** Returns the text of each member of a JSON object, or undefined for any other value. */
function membersOf(json: string): Map<string, string> | undefined {
  if (!json.trimStart().startsWith("{")) {
    return undefined;
  }

  const members = new Map<string, string>();
  let name: string | undefined;
  let partStart = 0;
  scanJson(json, (start, end, depth) => {
    const token = json.charAt(start);
    if (depth !== 1 || !"{:,}".includes(token)) {
      return;
    }
    const part = json.slice(partStart, start).trim();
    partStart = end;
    if (token === ":") {
      name = JSON.parse(part) as string;
    } else if (name !== undefined) {
      members.set(name, part);
    }
  });
  return members;
}
