// Renders options and fields as tables. Many are inherited, so the page describes each one once,
// and later sections link to that place.
import type ts from "typescript";
import { declarationOf, type Declarations } from "./declarations.ts";
import { inlineCode, joinBlocks, linkToHeading, table } from "./markdown.ts";

/** These types are explained by a section with another heading. */
const HEADING_BY_TYPE: ReadonlyMap<string, string> = new Map([
  ["Client", "Client methods"],
  ["DndErrorCode", "Errors"],
]);

/** Captures a type without its `| undefined`, and without the parentheses that this needed. */
const OR_UNDEFINED = /^\((.*)\) \| undefined$|^(.*) \| undefined$/;

/** Remembers which fields the page has described so far, and which types it has linked to. */
export class FieldTables {
  /** Each of these needs a section. The set grows while the sections are rendered. */
  readonly linkedTypes: Set<ts.Symbol> = new Set();
  readonly #declarations: Declarations;
  readonly #headingByField = new Map<ts.Node, string>();

  constructor(declarations: Declarations) {
    this.#declarations = declarations;
  }

  /** Renders the fields of the section with this heading. */
  render(heading: string, title: "Option" | "Field", fields: readonly ts.Symbol[]): string {
    const fieldsByHeading = Map.groupBy(fields, (field) =>
      this.#headingByField.getOrInsert(declarationOf(field), heading),
    );
    const rows = (fieldsByHeading.get(heading) ?? []).map((field) => this.#toRow(field, title));
    fieldsByHeading.delete(heading);

    const references = [...fieldsByHeading].map(([otherHeading, inherited]) => {
      const names = inherited.map(({ name }) => inlineCode(name)).join(", ");
      return `As in ${linkToHeading(otherHeading)}: ${names}.`;
    });
    return joinBlocks([table([title, "Type", "Description"], rows), references.join(" ")]);
  }

  /** Returns a line of links for the types of a code block, which cannot contain any. */
  renderLinks(types: readonly ts.Symbol[]): string {
    const links = [...new Set(types)].map((type) => this.#linkTo(type, type.name));
    return links.length === 0 ? "" : `Types: ${links.join(", ")}`;
  }

  #toRow(field: ts.Symbol, title: "Option" | "Field"): string[] {
    const { questionToken } = declarationOf(field) as ts.PropertySignature;
    const isOptionalField = title === "Field" && questionToken !== undefined;
    return [
      inlineCode(isOptionalField ? `${field.name}?` : field.name),
      this.#formatType(field, title),
      this.#declarations.describe(field),
    ];
  }

  #formatType(field: ts.Symbol, title: "Option" | "Field"): string {
    // Nearly every option accepts undefined. Those that refuse it say so in their description.
    const declared = this.#declarations.formatTypeOf(field);
    const text = title === "Option" ? declared.replace(OR_UNDEFINED, "$1$2") : declared;

    const types = this.#declarations.typesNamedIn(declarationOf(field));
    const [firstType] = types;
    if (firstType === undefined) {
      return inlineCode(text);
    }
    if (types.length === 1) {
      return this.#linkTo(firstType, text);
    }
    return `${inlineCode(text)} (${types.map((type) => this.#linkTo(type, type.name)).join(", ")})`;
  }

  #linkTo(type: ts.Symbol, text: string): string {
    const otherHeading = HEADING_BY_TYPE.get(type.name);
    if (otherHeading === undefined) {
      this.linkedTypes.add(type);
    }
    return linkToHeading(otherHeading ?? type.name, inlineCode(text));
  }
}
