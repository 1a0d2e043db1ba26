// Reads the types of `@dnd/client` and their doc comments from its built declarations.
import { fileURLToPath } from "node:url";
import ts from "typescript";

const ENTRY_POINT = fileURLToPath(
  new URL("dist/mod.d.ts", import.meta.resolve("@dnd/client/package.json")),
);

/** The types that `@dnd/client` exports, and those that they mention. */
export class Declarations {
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;
  readonly #module: ts.Symbol;

  constructor() {
    this.#program = ts.createProgram([ENTRY_POINT], {
      module: ts.ModuleKind.NodeNext,
      lib: ["lib.es2022.d.ts"],
      types: [],
      strict: true,
    });
    this.#checker = this.#program.getTypeChecker();
    const file = this.#program.getSourceFile(ENTRY_POINT) as ts.SourceFile;
    this.#module = this.#checker.getSymbolAtLocation(file) as ts.Symbol;
  }

  exported(name: string): ts.Symbol {
    return this.#resolve(
      this.#checker.tryGetMemberInModuleExports(name, this.#module) as ts.Symbol,
    );
  }

  /** Returns the public members of an interface or a class, including those that it inherits. */
  membersOf(type: ts.Symbol): ts.Symbol[] {
    return this.#publicMembersOf(this.#checker.getDeclaredTypeOfSymbol(type));
  }

  /** Returns the public members of a parameter's type. */
  membersOfParameter(parameter: ts.ParameterDeclaration): ts.Symbol[] {
    return this.#publicMembersOf(this.#checker.getTypeAtLocation(parameter).getNonNullableType());
  }

  /** Returns the types of dnd that a declaration names, each once and in order. */
  typesNamedIn(node: ts.Node): ts.Symbol[] {
    const types = new Set<ts.Symbol>();
    const visit = (child: ts.Node): void => {
      // `formatTypeOf()` shows the result of such a lookup, and not the type that it looks in.
      if (ts.isIndexedAccessTypeNode(child)) {
        return;
      }

      const name = ts.isTypeReferenceNode(child) ? child.typeName : undefined;
      const symbol = name && this.#checker.getSymbolAtLocation(name);
      if (symbol !== undefined) {
        types.add(this.#resolve(symbol));
      }
      child.forEachChild(visit);
    };
    visit(node);

    return [...types].filter(
      (type) => (type.flags & ts.SymbolFlags.TypeParameter) === 0 && this.#isOwn(type),
    );
  }

  /** Returns the type of a member as it is written, unless only the compiler can spell it out. */
  formatTypeOf(member: ts.Symbol): string {
    const declaration = declarationOf(member);
    const { type } = declaration as ts.PropertySignature;
    if (type === undefined || ts.isMethodSignature(declaration) || hasLookup(type)) {
      const text = this.#checker.typeToString(this.#checker.getTypeOfSymbol(member));
      return text.replace(/; \}/g, " }");
    }
    return toLine(type);
  }

  /** Whether a type inherits members from the language or the runtime, which `membersOf` omits. */
  extendsBuiltIn(type: ts.Symbol): boolean {
    const members = this.#checker.getPropertiesOfType(this.#checker.getDeclaredTypeOfSymbol(type));
    return members.some((member) => !this.#isOwn(member));
  }

  /** Returns the text of a doc comment as Markdown. */
  describe(symbol: ts.Symbol): string {
    return toMarkdown(symbol.getDocumentationComment(this.#checker));
  }

  /** Returns a paragraph for each `@param`, `@returns` and `@throws` of a doc comment. */
  describeTags(symbol: ts.Symbol): string[] {
    return symbol.getJsDocTags(this.#checker).flatMap(({ name, text = [] }) => {
      const content = toMarkdown(text).replace(/^\{?DndError\}? /, "");
      if (name === "param") {
        return `${content.replace(/^\w+/, "`$&`:")}.`;
      }
      const verb = { returns: "Returns", throws: "Fails with" }[name];
      return verb === undefined ? [] : `${verb} ${content.replace(/\.$/, "")}.`;
    });
  }

  #publicMembersOf(type: ts.Type): ts.Symbol[] {
    return this.#checker.getPropertiesOfType(type).filter((member) => {
      const hasSymbolKey = member.name.startsWith("__@");
      const isInternal = member.getJsDocTags(this.#checker).some(({ name }) => name === "internal");
      return !hasSymbolKey && !isInternal && this.#isOwn(member);
    });
  }

  /** Whether dnd declares a symbol, and not the language or the runtime. */
  #isOwn({ declarations: [declaration] = [] }: ts.Symbol): boolean {
    return (
      declaration !== undefined &&
      !this.#program.isSourceFileDefaultLibrary(declaration.getSourceFile())
    );
  }

  #resolve(symbol: ts.Symbol): ts.Symbol {
    const isImport = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    return isImport ? this.#checker.getAliasedSymbol(symbol) : symbol;
  }
}

/** Returns the node that declares a symbol. Members that `Pick` has copied share their origin's. */
export function declarationOf({ name, declarations: [declaration] = [] }: ts.Symbol): ts.Node {
  if (declaration === undefined) {
    throw new Error(`Cannot document ${name}: it has no declaration`);
  }
  return declaration;
}

/** Returns the source of a declaration or a type on one line. */
export function toLine(node: ts.Node): string {
  return node
    .getText()
    .replace(/^(export )?(declare )?(function )?|;$/g, "")
    .replace(/\s+/g, " ")
    .replace(/; \}/g, " }");
}

/** Whether a type contains one such as `Options["peer"]` or `(typeof LEVELS)[number]`. */
export function hasLookup(node: ts.Node): boolean {
  return ts.isIndexedAccessTypeNode(node) || node.forEachChild(hasLookup) === true;
}

/** Joins the lines of each paragraph or list item, and turns links into code. */
function toMarkdown(parts: ts.SymbolDisplayPart[]): string {
  return ts
    .displayPartsToString(parts)
    .replace(/\{@link(?:code)? (\S+?) ?\}/g, "`$1`")
    .split(/\n\s*\n/)
    .map((paragraph) => paragraph.trim().replace(/\s*\n(?!- )\s*/g, " "))
    .join("\n\n");
}
