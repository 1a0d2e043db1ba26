// Converts a Markdown page to HTML, and splits it into sections for the navigation and the search.
import { marked } from "marked";
import { unescapeHtml } from "./html.ts";

/** Captures the level and the content of a heading, and everything up to the next heading. */
const SECTION_PATTERN = /<h([1-6])>(.*?)<\/h\1>(.*?)(?=<h[1-6]>|$)/gs;

/** Deeper headings, such as the methods of a class, are part of the section that contains them. */
const MAX_SECTION_LEVEL = 3;

export interface SitePage {
  /** The path of the file, which is also the page's URL relative to the root of the site. */
  name: string;
  /** The text of the first heading. */
  title: string;
  /** The content, without the surrounding layout. */
  html: string;
  sections: Section[];
}

/** A heading and the content that follows it. */
export interface Section {
  /** The relative URL of the heading, such as `guide.md#errors`. */
  href: string;
  /** The heading level, from 1 to 3. */
  level: number;
  title: string;
  /** The content as plain text. */
  text: string;
}

/** Renders a page, and gives each of its headings an id that links can refer to. */
export function parsePage(name: string, markdown: string): SitePage {
  const sections: Section[] = [];
  const countById = new Map<string, number>();

  /** Numbers repeated ids as GitHub does: `get`, `get-1`, `get-2`. */
  function toUniqueId(id: string): string {
    const count = countById.get(id) ?? 0;
    countById.set(id, count + 1);
    return count === 0 ? id : `${id}-${count}`;
  }

  const html = marked
    .parse(markdown, { async: false })
    .replace(SECTION_PATTERN, (_match, level: string, heading: string, content: string) => {
      const title = toPlainText(heading);
      const id = toUniqueId(toHeadingId(title));
      const text = toPlainText(content);

      const previous = sections.at(-1);
      if (Number(level) > MAX_SECTION_LEVEL && previous !== undefined) {
        previous.text += title + text;
      } else {
        sections.push({ href: `${name}#${id}`, level: Number(level), title, text });
      }
      return `<h${level} id="${id}">${heading}</h${level}>${content}`;
    });

  return { name, title: sections[0]?.title ?? name, html, sections };
}

function toPlainText(html: string): string {
  return unescapeHtml(html.replace(/<[^>]*>/g, "")).replace(/\s+/g, " ");
}

/** Derives the id as GitHub does, so that the same links also work in the repository. */
function toHeadingId(title: string): string {
  return title
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, "")
    .replaceAll(" ", "-");
}
