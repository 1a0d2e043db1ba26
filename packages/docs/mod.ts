/**
 * The dnd documentation as a static website. Every node serves it under `/docs`.
 *
 * @example
 * ```ts
 * import { readDocs } from "@dnd/docs";
 *
 * console.log(readDocs("getting_started.md")?.type); // html
 * ```
 *
 * @module
 */
export { type DocsFile, readDocs, readNotFoundPage } from "./read_docs.ts";
