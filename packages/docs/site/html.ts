/** The entities that marked emits. */
const CHARACTER_BY_ENTITY: Record<string, string> = {
  "&quot;": '"',
  "&#39;": "'",
  "&lt;": "<",
  "&gt;": ">",
  "&amp;": "&",
};

/** Reverses the escaping that marked applies to text. */
export function unescapeHtml(html: string): string {
  return html.replace(/&[\w#]+;/g, (entity) => CHARACTER_BY_ENTITY[entity] ?? entity);
}
