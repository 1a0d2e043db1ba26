// Renders the "HTTP API" section of the reference page from a node's OpenAPI document.
import { STATUS_CODES } from "node:http";
import { isDeepStrictEqual } from "node:util";
import { codeBlock, inlineCode, joinBlocks, linkToHeading, table } from "./markdown.ts";
import { readNotes } from "./notes.ts";

/** Every response has these headers, so the page mentions them only once. */
const COMMON_HEADERS = ["Dnd-Node", "Dnd-Time", "X-Request-Id"];

/** Many operations have these parameters, so the page describes them only once. */
const COMMON_PARAMETERS = [
  "w",
  "r",
  "timeout",
  "ttl",
  "prefix",
  "attempt",
  "timestamp",
  "if-match",
  "if-none-match",
  "idempotency-key",
];

/** An object type with more fields is shown only once. */
const MAX_REPEATED_FIELDS = 2;

/** Captures a field of a formatted type, its name and its comment. */
const COMMENTED_FIELD = /^( +(\w+)\??: .*?) \/\/ (.*)$/gm;

/** The parts of an OpenAPI document that the page uses. */
export interface OpenApiDocument {
  /** The operations, by path and then by lower-case method. */
  paths: Record<string, Record<string, Operation>>;
  components: { schemas: Record<string, JsonSchema> };
}

interface Operation {
  operationId: string;
  summary: string;
  description?: string;
  parameters: Parameter[];
  requestBody?: { content: ContentByMediaType };
  responses: Record<string, OperationResponse>;
}

interface Parameter {
  name: string;
  in: string;
  description?: string;
  schema: JsonSchema;
}

interface OperationResponse {
  description: string;
  headers: Record<string, object>;
  content?: ContentByMediaType;
}

type ContentByMediaType = Record<string, { schema?: JsonSchema }>;

interface JsonSchema {
  $ref?: string;
  type?: string | string[];
  description?: string;
  enum?: unknown[];
  const?: unknown;
  properties?: Record<string, JsonSchema>;
  required?: string[];
  items?: JsonSchema;
  anyOf?: JsonSchema[];
  oneOf?: JsonSchema[];
  examples?: string[];
}

/** `typeByRoute` names the responses that the page describes among the types of the client. */
export function renderHttpApi(
  { paths, components }: OpenApiDocument,
  typeByRoute: ReadonlyMap<string, string>,
): string {
  const inlinedPaths = inlineReferences(paths, components.schemas);
  const parameters = Object.values(inlinedPaths)
    .flatMap((operations) => Object.values(operations))
    .flatMap((operation) => operation.parameters);
  const common = COMMON_PARAMETERS.flatMap((name) => {
    const named = parameters.filter((parameter) => parameter.name === name);
    return named.find((parameter, index) => isAmong(named.slice(index + 1), parameter)) ?? [];
  });

  const firstUses = new Map<string, string>();
  const routes = Object.entries(inlinedPaths).flatMap(([path, operations]) =>
    Object.entries(operations).map(([method, operation]) => {
      const route = `${method.toUpperCase()} ${path}`;
      const abridged = referToRepeatedTypes(operation, route, firstUses);
      const section = renderOperation(abridged, common, typeByRoute.get(route));
      return joinBlocks([`### ${inlineCode(route)}`, section]);
    }),
  );

  return joinBlocks([
    "## HTTP API",
    "Every node also serves this API as an OpenAPI document at `/openapi.json`. All responses " +
      "identify the node in `Dnd-Node` and the request in `X-Request-Id`. `Dnd-Time` has the " +
      "cluster's time in milliseconds since the Unix epoch, for [repeating a write]" +
      "(languages.md#repeating-a-write-safely). It is absent while the node cannot confirm its " +
      "time. Roles apply only if the node has a token file. If a body repeats a field with " +
      "the same meaning, only the first has the comment.",
    "### Common parameters",
    renderParameters(common),
    ...routes,
    readNotes("http"),
  ]);
}

/** Returns a copy of a JSON value in which each reference is replaced by its schema. */
function inlineReferences<T>(json: T, schemas: Record<string, JsonSchema>): T {
  return JSON.parse(JSON.stringify(json), (_name, value: JsonSchema | null) => {
    if (value?.$ref === undefined) {
      return value;
    }

    const { $ref, ...siblings } = value;
    const schema = schemas[$ref.replace("#/components/schemas/", "")];
    return { ...inlineReferences(schema, schemas), ...siblings };
  }) as T;
}

/** An operation may give a common name its own meaning, so the whole definition is compared. */
function isAmong(parameters: Parameter[], parameter: Parameter): boolean {
  return parameters.some((other) => isDeepStrictEqual(other, parameter));
}

function renderParameters(parameters: Parameter[]): string {
  const rows = parameters.map((parameter) => [
    inlineCode(parameter.name),
    parameter.in,
    inlineCode(formatType(parameter.schema)),
    parameter.description ?? "",
  ]);
  return table(["Parameter", "In", "Value", "Description"], rows);
}

/**
 * Replaces each object type that the page has already shown with the route where it did so.
 * `firstUses` maps those types to their routes, and gains the new types of this operation.
 */
function referToRepeatedTypes(
  operation: Operation,
  route: string,
  firstUses: Map<string, string>,
): Operation {
  const json = JSON.stringify(operation, (_name, schema: JsonSchema | null) => {
    if (schema === null || Object.keys(schema.properties ?? {}).length <= MAX_REPEATED_FIELDS) {
      return schema;
    }

    const type = formatType(schema);
    const firstUse = firstUses.get(type);
    if (firstUse === undefined) {
      firstUses.set(type, route);
      return schema;
    }

    const place = firstUse === route ? "above" : `in ${firstUse}`;
    return {
      ...(schema.description !== undefined && { description: schema.description }),
      type: `(as ${place})`,
    };
  });
  return JSON.parse(json) as Operation;
}

function renderOperation(operation: Operation, common: Parameter[], bodyType?: string): string {
  const { operationId, summary, description, parameters, requestBody, responses } = operation;

  const shared = parameters.filter((parameter) => isAmong(common, parameter));
  const own = parameters.filter((each) => each.in !== "path" && !shared.includes(each));
  const sharedNames = shared.map(({ name }) => inlineCode(name)).join(", ");

  const requestBodies = formatContent(requestBody?.content).map((body) => `Request body: ${body}`);

  // The status ranges have the problem document, which the "Errors" section covers.
  const successResponses = Object.entries(responses)
    .filter(([status]) => !status.endsWith("XX"))
    .map(([status, response]) =>
      formatResponse(status, bodyType === undefined ? response : { ...response, content: {} }),
    );

  return joinBlocks([
    description === undefined ? `${summary}.` : `${summary}. ${description}`,
    `Operation id: ${inlineCode(operationId)}`,
    shared.length === 0 ? "" : `[Common parameters](#common-parameters): ${sharedNames}`,
    renderParameters(own),
    codeBlock(dropRepeatedComments(joinBlocks([...requestBodies, ...successResponses]), common)),
    bodyType === undefined ? "" : `Body: ${linkToHeading(bodyType, inlineCode(bodyType))}, as JSON`,
  ]);
}

/** Drops the comment of a field if a common parameter or the last field of its name has it too. */
function dropRepeatedComments(bodies: string, common: Parameter[]): string {
  const lastComments = new Map<string, string>();

  return bodies.replace(COMMENTED_FIELD, (line, field: string, name: string, comment: string) => {
    const isRepeated = lastComments.get(name) === comment;
    lastComments.set(name, comment);
    if (isRepeated) {
      return field;
    }

    const parameter = common.find(({ description }) => description === comment);
    return parameter === undefined ? line : `${field} // As the parameter ${parameter.name}`;
  });
}

function formatResponse(status: string, response: OperationResponse): string {
  const lines = [`${status} ${STATUS_CODES[status]}: ${response.description}`];

  const headers = Object.keys(response.headers).filter((name) => !COMMON_HEADERS.includes(name));
  if (headers.length > 0) {
    lines.push(`Headers: ${headers.join(", ")}`);
  }

  lines.push(...formatContent(response.content).map((body) => `Body: ${body}`));
  return lines.join("\n");
}

/** Formats each media type, followed by the type of its content if that is constrained. */
function formatContent(content: ContentByMediaType = {}): string[] {
  return Object.entries(content).map(([mediaType, { schema = {} }]) => {
    const type = formatType(schema);
    return type === "any" || schema.type === "string" ? mediaType : `${mediaType}\n${type}`;
  });
}

/** Formats a JSON Schema in a notation that resembles a TypeScript type. */
function formatType(schema: JsonSchema, indent = ""): string {
  const alternatives = schema.anyOf ?? schema.oneOf;

  if (schema.examples !== undefined) {
    return `string (e.g. ${schema.examples.join(", ")})`;
  }
  if (schema.const !== undefined) {
    return JSON.stringify(schema.const);
  }
  if (schema.enum !== undefined) {
    return schema.enum.join(" | ");
  }
  if (alternatives !== undefined) {
    const types = new Set(alternatives.map((alternative) => formatType(alternative, indent)));
    return [...types].join(" | ");
  }
  if (schema.items !== undefined) {
    return formatArrayType(schema.items, indent);
  }
  if (schema.properties !== undefined) {
    return formatObjectType(schema, indent);
  }
  return Array.isArray(schema.type) ? schema.type.join(" | ") : (schema.type ?? "any");
}

function formatArrayType(items: JsonSchema, indent: string): string {
  const itemType = formatType(items, indent);
  const isUnion = items.anyOf !== undefined || items.oneOf !== undefined;
  return isUnion ? `(${itemType})[]` : `${itemType}[]`;
}

function formatObjectType({ properties = {}, required = [] }: JsonSchema, indent: string): string {
  const fieldIndent = `${indent}  `;

  const fields = Object.entries(properties).map(([name, property]) => {
    const label = required.includes(name) ? name : `${name}?`;
    const comment = property.description === undefined ? "" : ` // ${property.description}`;
    return `${fieldIndent}${label}: ${formatType(property, fieldIndent)}${comment}`;
  });
  return ["{", ...fields, `${indent}}`].join("\n");
}
