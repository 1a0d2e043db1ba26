/** Returns the URLs in the order that makes one of them the home of a client with `inOrder`. */
export function startingAt(urls: readonly string[], home: number): string[] {
  const position = home % urls.length;
  return [...urls.slice(position), ...urls.slice(0, position)];
}
