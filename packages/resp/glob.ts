// The patterns of KEYS and SCAN: `*`, `?`, `[a-z]`, `[^a-z]` and `\` to escape. They match bytes,
// and `/` and `.` are not special, which rules out the libraries for file names. A regular
// expression would take exponential time for `*a*a*a*b`. Here each byte of a key is read once, and
// advances all partial matches together, 32 at a time (the Shift-And algorithm of Baeza-Yates and
// Gonnet, "A New Approach to Text Searching", 1992).

/** A wildcard, one particular byte, or a table that has a 1 for each byte of a set. */
type Token = "*" | "?" | number | Uint8Array;

export interface Glob {
  /** The bytes that every match starts with. */
  prefix: Buffer;
  /** The longest ASCII text after the prefix that every match contains. */
  substring: string;
  matches(subject: Uint8Array): boolean;
}

/**
 * Compiles a pattern, given with one character per byte. As in Redis, every pattern is valid.
 *
 * @param maxSubjectBytes bounds the memory that a long pattern takes
 */
export function compileGlob(pattern: string, maxSubjectBytes: number): Glob {
  const tokens: Token[] = [];
  let minSubjectBytes = 0;

  for (let at = 0; at < pattern.length && minSubjectBytes <= maxSubjectBytes;) {
    const { token, end } = readToken(pattern, at);
    if (token !== "*") {
      minSubjectBytes++;
    }
    if (token !== "*" || tokens.at(-1) !== "*") {
      tokens.push(token);
    }
    at = end;
  }

  const firstWildcard = tokens.findIndex((token) => typeof token !== "number");
  const literals = tokens.slice(0, firstWildcard === -1 ? tokens.length : firstWildcard);
  const matches = createMatcher(tokens, minSubjectBytes);
  return {
    prefix: Buffer.from(literals as number[]),
    substring: longestAsciiRun(tokens.slice(literals.length)),
    // Redis does not match the empty key with `**`.
    matches: (subject) =>
      subject.length === 0 ? pattern === "" || pattern === "*" : matches(subject),
  };
}

function longestAsciiRun(tokens: readonly Token[]): string {
  let longest = "";
  let run = "";
  for (const token of tokens) {
    run = typeof token === "number" && token < 0x80 ? run + String.fromCharCode(token) : "";
    longest = run.length > longest.length ? run : longest;
  }
  return longest;
}

function readToken(pattern: string, at: number): { token: Token; end: number } {
  switch (pattern[at]) {
    case "*":
    case "?":
      return { token: pattern[at], end: at + 1 };
    case "[":
      return readSet(pattern, at + 1);
    default: {
      const literalAt = isEscape(pattern, at) ? at + 1 : at;
      return { token: pattern.charCodeAt(literalAt), end: literalAt + 1 };
    }
  }
}

/** Reads a set, from after its `[` to its `]` or the end of the pattern. */
function readSet(pattern: string, start: number): { token: Token; end: number } {
  const isNegated = pattern[start] === "^";
  const set = new Uint8Array(256);
  let at = isNegated ? start + 1 : start;

  while (at < pattern.length && pattern[at] !== "]") {
    if (isEscape(pattern, at)) {
      set[pattern.charCodeAt(at + 1)] = 1;
      at += 2;
    } else if (pattern[at + 1] === "-" && at + 2 < pattern.length) {
      addRange(set, pattern.charCodeAt(at), pattern.charCodeAt(at + 2));
      at += 3;
    } else {
      set[pattern.charCodeAt(at)] = 1;
      at++;
    }
  }
  return { token: isNegated ? set.map((isMember) => 1 - isMember) : set, end: at + 1 };
}

/** Redis on x86 compares signed bytes, so a range from ASCII to a higher byte wraps around. */
function addRange(set: Uint8Array, from: number, to: number): void {
  const [low, high] = [Math.min(from, to), Math.max(from, to)];
  if (low < 0x80 && high >= 0x80) {
    set.fill(1, 0, low + 1).fill(1, high);
  } else {
    set.fill(1, low, high + 1);
  }
}

function isEscape(pattern: string, at: number): boolean {
  return pattern[at] === "\\" && at + 1 < pattern.length;
}

/** State `n` means that `n` tokens other than `*` have matched. A set has a bit for each state. */
function createMatcher(tokens: readonly Token[], finalState: number): Glob["matches"] {
  const words = (finalState >> 5) + 1;
  /** For each byte, the states that it can enter from the previous one. */
  const entered = new Int32Array(256 * words);
  const enteredByAny = new Int32Array(words);
  /** The states that a `*` follows, which any byte keeps. */
  const kept = new Int32Array(words);
  const active = new Int32Array(words);

  let state = 0;
  const addState = (sets: Int32Array, set: number) => {
    const word = set * words + (state >> 5);
    sets[word] = (sets[word] as number) | (1 << (state % 32));
  };
  for (const token of tokens) {
    state += token === "*" ? 0 : 1;
    if (typeof token === "string") {
      addState(token === "*" ? kept : enteredByAny, 0);
    } else if (typeof token === "number") {
      addState(entered, token);
    } else {
      token.forEach((isMember, byte) => isMember === 1 && addState(entered, byte));
    }
  }

  return (subject) => {
    active.fill(0);
    active[0] = 1;
    for (const byte of subject) {
      let carry = 0;
      for (let word = 0; word < words; word++) {
        const states = active[word] as number;
        const enterable = (entered[byte * words + word] as number) | (enteredByAny[word] as number);
        const advanced = ((states << 1) | carry) & enterable;
        active[word] = advanced | (states & (kept[word] as number));
        carry = states >>> 31;
      }
    }
    return (active[words - 1] as number) >>> (finalState % 32) === 1;
  };
}
