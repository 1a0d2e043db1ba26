// Generates the OpenAPI 3.1 document from the route definitions. The objects that the functions
// below build are specified at https://spec.openapis.org/oas/v3.1.0.
//
// Client generators support only part of the specification, so the document keeps to two rules. A
// request body has one media type. The first media type of a response is JSON, text or bytes, and
// fits every body that the response can have.
import { BINARY_TYPE, isJsonType, MAX_KEY_BYTES } from "@dnd/api";
import { z } from "zod";
import { VERSION } from "../version.ts";
import { PROBLEM_CONTENT_TYPE, problemSchema } from "./problem.ts";
import { defineRoute, type Route, type RouteResponse } from "./route.ts";

type JsonObject = Record<string, unknown>;

/** The named schemas that the document refers to, collected while it is built. */
type Components = Record<string, JsonObject>;

const BINARY_SCHEMA = { type: "string", format: "binary" };

const API_DESCRIPTION =
  "The HTTP API of dnd, a leaderless, replicated key-value store. Any node can coordinate any " +
  "request. Errors are RFC 9457 problem documents with a stable `code`. Roles apply only if the " +
  "node is configured with a token file.";

const COMMON_RESPONSE_HEADERS = {
  "Dnd-Node": "Id of the node that handled the request",
  "Dnd-Time":
    "The cluster's time in milliseconds since the Unix epoch, for idempotency keys and " +
    "timestamps. Absent while the node cannot confirm it",
  "X-Request-Id": "Id of the request in the node's log; a client may supply its own",
};

const ERROR_RESPONSE: RouteResponse = {
  description: "An error, as an RFC 9457 problem document",
  contentType: PROBLEM_CONTENT_TYPE,
  schema: problemSchema,
};

/** With `default` instead of ranges, oapi-codegen parses a stored JSON value as an error. */
const ERROR_RESPONSES = { "4XX": ERROR_RESPONSE, "5XX": ERROR_RESPONSE };

const KEY_DESCRIPTION =
  "The key: up to 2,048 bytes of percent-encoded UTF-8. It may contain slashes, but no `.` or " +
  "`..` segment";

const PATH_SCHEMA = {
  type: "string",
  minLength: 1,
  pattern: String.raw`^(?!(.*/)?\.\.?(/|$))`,
};

/** Returns the route that serves the OpenAPI document for `routes` and for itself. */
export function openApiRoute(routes: readonly Route[]): Route {
  let cachedDocument: Buffer | undefined;

  const route = defineRoute({
    operationId: "getOpenApiDocument",
    method: "get",
    path: "/openapi.json",
    summary: "Get the OpenAPI document",
    role: "public",
    responses: {
      200: { description: "An OpenAPI 3.1 document", contentType: "application/json" },
    },
    handle(ctx) {
      cachedDocument ??= Buffer.from(JSON.stringify(buildDocument([...routes, route])));
      ctx.type = "application/json";
      ctx.body = cachedDocument;
    },
  });
  return route;
}

function buildDocument(routes: readonly Route[]): JsonObject {
  const schemas: Components = {};
  const paths: Record<string, JsonObject> = {};
  for (const route of routes) {
    const pathItem = (paths[route.path] ??= {});
    pathItem[route.method] = buildOperation(route, schemas);
  }

  return {
    openapi: "3.1.0",
    info: { title: "dnd", version: VERSION, description: API_DESCRIPTION },
    paths,
    components: {
      schemas,
      securitySchemes: { token: { type: "http", scheme: "bearer" } },
    },
  };
}

function buildOperation(route: Route, components: Components): JsonObject {
  const operation: JsonObject = {
    operationId: route.operationId,
    summary: route.summary,
    description: route.description,
    parameters: [
      ...buildPathParameters(route),
      ...buildParameters("query", route.query, components),
      ...buildParameters("header", route.headers, components),
    ],
    requestBody: buildRequestBody(route, components),
    responses: buildResponses(route, components),
  };

  if (route.role !== "public") {
    const roleNote = `Requires the \`${route.role}\` role${describeScope(route)}.`;
    operation.description = route.description ? `${route.description} ${roleNote}` : roleNote;
    // The empty alternative makes the token optional, since a node may run without a token file.
    operation.security = [{ token: [] }, {}];
  }

  return operation;
}

function describeScope({ scope = "cluster", op }: Route): string {
  if (scope === "cluster") {
    return ", and a token without a prefix";
  }
  if (scope === "none") {
    return ", with any prefix";
  }
  return scope === "operations" && op !== "transaction"
    ? ". Each key outside the token's prefix fails separately, with `forbidden`"
    : " for every key that the request selects";
}

function buildPathParameters(route: Route): JsonObject[] {
  if (!route.path.includes("{key}")) {
    return [];
  }

  const { pathParameterDescription: description } = route;
  const details =
    description === undefined
      ? { description: KEY_DESCRIPTION, schema: { ...PATH_SCHEMA, maxLength: MAX_KEY_BYTES } }
      : { description, schema: PATH_SCHEMA };
  return [{ name: "key", in: "path", required: true, ...details }];
}

/** Builds one parameter for each property of an object schema. */
function buildParameters(
  location: "query" | "header",
  objectSchema: z.ZodType | undefined,
  components: Components,
): JsonObject[] {
  if (objectSchema === undefined) {
    return [];
  }

  const { properties = {}, required = [] } = toJsonSchema(objectSchema, components) as {
    properties?: Record<string, JsonObject>;
    required?: string[];
  };
  return Object.entries(properties).map(([name, { description, ...schema }]) => ({
    name,
    in: location,
    required: required.includes(name),
    description,
    schema,
  }));
}

function buildRequestBody(
  { body, rawBody }: Route,
  components: Components,
): JsonObject | undefined {
  if (body !== undefined) {
    const acceptsEmptyBody = body.safeParse(undefined).success;
    return {
      required: !acceptsEmptyBody,
      content: { "application/json": { schema: toJsonSchema(body, components) } },
    };
  }

  if (rawBody === undefined) {
    return undefined;
  }
  const { contentType, ...documentation } = rawBody;
  return { ...documentation, content: { [contentType]: { schema: anyBodySchema(contentType) } } };
}

function buildResponses(route: Route, components: Components): JsonObject {
  const responses: JsonObject = {};
  for (const [status, response] of Object.entries({
    ...route.responses,
    ...ERROR_RESPONSES,
  })) {
    responses[status] = buildResponse(response, components);
  }
  return responses;
}

function buildResponse(response: RouteResponse, components: Components): JsonObject {
  const { description, contentType, streamType, schema } = response;
  const headers = buildHeaders({ ...response.headers, ...COMMON_RESPONSE_HEADERS });
  if (contentType === undefined) {
    return { description, headers };
  }

  const media = { schema: schema ? toJsonSchema(schema, components) : anyBodySchema(contentType) };
  const isDecodable = isJsonType(contentType) || contentType.startsWith("text/");
  const bytes = isDecodable ? {} : { [BINARY_TYPE]: { schema: BINARY_SCHEMA } };
  const stream = streamType === undefined ? {} : { [streamType]: media };
  return { description, headers, content: { ...bytes, [contentType]: media, ...stream } };
}

/** Returns the schema that allows every body of a media type. */
function anyBodySchema(contentType: string): JsonObject {
  // Validators apply the schema of an event stream to each parsed event, which is not a string.
  if (isJsonType(contentType) || ["*/*", "text/event-stream"].includes(contentType)) {
    return {};
  }
  return contentType.startsWith("text/") ? { type: "string" } : BINARY_SCHEMA;
}

function buildHeaders(descriptions: Record<string, string>): JsonObject {
  const headers: JsonObject = {};
  for (const [name, description] of Object.entries(descriptions)) {
    headers[name] = { description, schema: { type: "string" } };
  }
  return headers;
}

/**
 * Describes what is on the wire, which is a zod schema's input, before any transforms. Named
 * schemas are added to `components` and replaced by references.
 */
function toJsonSchema(schema: z.ZodType, components: Components): JsonObject {
  // zod extracts only nested schemas, so the schema is converted as the element of an array.
  const text = JSON.stringify(z.toJSONSchema(z.array(schema), { io: "input" }));
  const { items, $defs } = JSON.parse(text.replaceAll('"#/$defs/', '"#/components/schemas/')) as {
    items: JsonObject;
    $defs?: Components;
  };

  Object.assign(components, $defs);
  return items;
}
