const SURROGATE = /[\ud800-\udfff]/;

/** Compares two keys by their UTF-8 bytes, as lists are sorted. JavaScript's `<` uses UTF-16. */
export function compareKeys(left: string, right: string): number {
  if (!SURROGATE.test(left) && !SURROGATE.test(right)) {
    return left < right ? -1 : Number(left > right);
  }

  // UTF-8 has the order of the code points.
  let index = 0;
  while (index < left.length && left[index] === right[index]) {
    index++;
  }
  return Math.sign((left.codePointAt(index) ?? -1) - (right.codePointAt(index) ?? -1));
}
