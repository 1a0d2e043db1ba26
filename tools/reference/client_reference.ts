// Renders `createClient()`, the methods that a client and an embedded node share, and every type
// that those lead to, from the declarations and their doc comments.
import ts from "typescript";
import { declarationOf, Declarations, hasLookup, toLine } from "./declarations.ts";
import { FieldTables } from "./field_tables.ts";
import { codeBlock, inlineCode, joinBlocks, linkToHeading } from "./markdown.ts";
import { readNotes } from "./notes.ts";

/** The interfaces whose methods the page lists, with the name by which examples call them. */
const METHOD_GROUPS = [
  { title: "Keys and values", typeName: "KeyValue", receiver: "dnd" },
  { title: "Inside `transact()`", typeName: "Transaction", receiver: "tx" },
  { title: "Administration", typeName: "AdminApi", receiver: "dnd" },
];

/** An option that this many methods share is described before the methods. */
const MIN_COMMON_USES = 3;
const COMMON_OPTIONS_HEADING = "Common options";

/** These come first, so that they describe the fields that other types inherit. */
const LEADING_TYPES = ["Item", "WriteResult", "DndError"];

/** How the comment of a type says that a route responds with it. */
const RESPONSE_COMMENT = /^The response to `(.*?)`/;

export interface ClientReference {
  markdown: string;
  /** The names of the types that describe a response, by a route such as `GET /ring`. */
  typeByRoute: ReadonlyMap<string, string>;
}

interface Method {
  /** Such as `dnd.get()`. */
  heading: string;
  symbol: ts.Symbol;
  overloads: ts.SignatureDeclaration[];
  options: ts.Symbol[];
  /** The named type of the options, if they have one of their own. */
  optionsType: ts.Symbol | undefined;
}

/** Returns the sections on the client's methods, types and behaviour. */
export function renderClient(): ClientReference {
  const api = new Declarations();
  const tables = new FieldTables(api);
  for (const name of LEADING_TYPES) {
    tables.linkedTypes.add(api.exported(name));
  }

  const createClient = toMethod(api, api.exported("createClient"), "createClient()");
  const groups = METHOD_GROUPS.map(({ title, typeName, receiver }) => ({
    title,
    methods: api
      .membersOf(api.exported(typeName))
      .map((symbol) => toMethod(api, symbol, `${receiver}.${symbol.name}()`)),
  }));
  const methods = groups.flatMap((group) => group.methods);
  const index = groups.map((group) => {
    const links = group.methods.map(({ heading }) => linkToHeading(heading, inlineCode(heading)));
    return `- **${group.title}:** ${links.join(", ")}`;
  });

  const blocks = [
    "## Client methods",
    "A client from [`createClient()`](#createclient) and a node from `createNode()` have the same " +
      "methods. A method that fails rejects with a [`DndError`](#dnderror). `await using` " +
      "closes a client or a node, and releases a lock, at the end of its block.",
    index.join("\n"),
    renderMethod(api, tables, createClient),
    `### ${COMMON_OPTIONS_HEADING}`,
    "Each method says which of these it takes.",
    tables.render(COMMON_OPTIONS_HEADING, "Option", commonOptionsOf(methods)),
    ...methods.map((method) => renderMethod(api, tables, method)),
    "## Client types",
  ];

  // Rendering a type adds the types of its fields to the set, so the loop reaches those too.
  const typeByRoute = new Map<string, string>();
  for (const type of tables.linkedTypes) {
    blocks.push(renderType(api, tables, type));

    const [, route] = RESPONSE_COMMENT.exec(api.describe(type)) ?? [];
    if (route !== undefined) {
      typeByRoute.set(route, type.name);
    }
  }

  return { markdown: joinBlocks([...blocks, readNotes("client")]), typeByRoute };
}

function toMethod(api: Declarations, symbol: ts.Symbol, heading: string): Method {
  const overloads = (symbol.declarations ?? []).filter(ts.isFunctionLike);

  // The last overload is the most general one.
  const parameter = overloads.at(-1)?.parameters.find(isOptionsParameter);
  if (parameter === undefined) {
    return { heading, symbol, overloads, options: [], optionsType: undefined };
  }

  const typeName = parameter.type?.getText();
  const optionsType = api.typesNamedIn(parameter).find(({ name }) => name === typeName);
  return { heading, symbol, overloads, options: api.membersOfParameter(parameter), optionsType };
}

function isOptionsParameter({ name }: ts.ParameterDeclaration): boolean {
  return name.getText() === "options";
}

function commonOptionsOf(methods: readonly Method[]): ts.Symbol[] {
  const allOptions = methods.flatMap(({ options }) => options);
  return [...Map.groupBy(allOptions, declarationOf).values()]
    .filter((uses) => uses.length >= MIN_COMMON_USES)
    .flatMap((uses) => uses.slice(0, 1));
}

function renderMethod(api: Declarations, tables: FieldTables, method: Method): string {
  const { heading, symbol, overloads, options, optionsType } = method;
  const description = api.describe(symbol);
  if (description === "") {
    throw new Error(`The method ${heading} needs a doc comment`);
  }

  // The table shows the options, so their type needs no section.
  const types = overloads
    .flatMap(({ type, parameters }) => [type, ...parameters.filter((p) => !isOptionsParameter(p))])
    .flatMap((node) => (node === undefined ? [] : api.typesNamedIn(node)));

  // The first sentence only names the method. Any others say how it applies its options.
  const optionsComment = optionsType === undefined ? "" : api.describe(optionsType);
  const optionsRemark = optionsComment.replace(/^.*?\.( |$)/, "");

  return joinBlocks([
    `### ${heading}`,
    codeBlock(overloads.map(toLine).join("\n")),
    tables.renderLinks(types),
    description,
    ...api.describeTags(symbol),
    tables.render(heading, "Option", options),
    optionsRemark,
  ]);
}

function renderType(api: Declarations, tables: FieldTables, type: ts.Symbol): string {
  const heading = `### ${type.name}`;
  const declaration = declarationOf(type);

  if (ts.isTypeAliasDeclaration(declaration)) {
    // A type that is computed from a constant would show only the name of that constant.
    return joinBlocks([
      heading,
      hasLookup(declaration) ? "" : codeBlock(toLine(declaration)),
      tables.renderLinks(api.typesNamedIn(declaration)),
      api.describe(type),
    ]);
  }

  const group = METHOD_GROUPS.find(({ typeName }) => typeName === type.name);
  if (group !== undefined) {
    const links = api.membersOf(type).map(({ name }) => {
      const methodHeading = `${group.receiver}.${name}()`;
      return linkToHeading(methodHeading, inlineCode(methodHeading));
    });
    return joinBlocks([heading, api.describe(type), `Methods: ${links.join(", ")}`]);
  }

  // The table shows neither the bound of a type parameter nor the members of a built-in type.
  const { typeParameters = [] } = declaration as ts.InterfaceDeclaration;
  const bounded = typeParameters.filter(({ constraint }) => constraint !== undefined);
  const needsHeader = bounded.length > 0 || api.extendsBuiltIn(type);
  const header = api.extendsBuiltIn(type)
    ? toLine(declaration).replace(/ \{.*/, "")
    : `interface ${type.name}<${typeParameters.map(toLine).join(", ")}>`;
  return joinBlocks([
    heading,
    needsHeader ? codeBlock(header) : "",
    tables.renderLinks(bounded.flatMap((parameter) => api.typesNamedIn(parameter))),
    api.describe(type),
    tables.render(type.name, "Field", api.membersOf(type)),
  ]);
}
