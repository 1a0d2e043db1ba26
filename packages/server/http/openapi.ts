// Generates the OpenAPI 3.1 document from the route definitions. The objects that the functions
// below build are specified at https://spec.openapis.org/oas/v3.1.0.
import { MAX_KEY_BYTES } from "@dnd/api";
import { z } from "zod";
import { VERSION } from "../version.ts";
import { PROBLEM_CONTENT_TYPE, problemSchema } from "./problem.ts";
import { defineRoute, type Route, type RouteResponse } from "./route.ts";

type JsonObject = Record<string, unknown>;

const API_DESCRIPTION =
  "The HTTP API of dnd, a leaderless, replicated key-value store. Any node can coordinate any " +
  "request. Errors are RFC 9457 problem documents with a stable `code`. Roles apply only if the " +
  "node is configured with a token file.";

const COMMON_RESPONSE_HEADERS = {
  "Dnd-Node": "Id of the node that handled the request",
  "X-Request-Id": "Id of the request in the node's log; a client may supply its own",
};

const KEY_DESCRIPTION =
  "The key: up to 2,048 bytes of percent-encoded UTF-8. It may contain slashes, but no `.` or " +
  "`..` segment";

const KEY_SCHEMA = {
  type: "string",
  minLength: 1,
  maxLength: MAX_KEY_BYTES,
  pattern: String.raw`^(?!(.*/)?\.\.?(/|$))`,
};

/** Returns the route that serves the OpenAPI document for `routes` and for itself. */
export function openApiRoute(routes: readonly Route[]): Route {
  let cachedDocument: string | undefined;

  const route = defineRoute({
    method: "get",
    path: "/openapi.json",
    summary: "Get the OpenAPI document",
    role: "public",
    responses: {
      200: { description: "An OpenAPI 3.1 document", contentType: "application/json" },
    },
    handle(ctx) {
      cachedDocument ??= JSON.stringify(buildDocument([...routes, route]));
      ctx.type = "application/json";
      ctx.body = cachedDocument;
    },
  });
  return route;
}

function buildDocument(routes: readonly Route[]): JsonObject {
  const paths: Record<string, JsonObject> = {};
  for (const route of routes) {
    const pathItem = (paths[route.path] ??= {});
    pathItem[route.method] = buildOperation(route);
  }

  return {
    openapi: "3.1.0",
    info: { title: "dnd", version: VERSION, description: API_DESCRIPTION },
    paths,
    components: {
      schemas: { Problem: toJsonSchema(problemSchema) },
      securitySchemes: { token: { type: "http", scheme: "bearer" } },
    },
  };
}

function buildOperation(route: Route): JsonObject {
  const operation: JsonObject = {
    operationId: toOperationId(route),
    summary: route.summary,
    description: route.description,
    parameters: [
      ...buildPathParameters(route),
      ...buildParameters("query", route.query),
      ...buildParameters("header", route.headers),
    ],
    requestBody: route.body === undefined ? route.rawBody : buildJsonRequestBody(route.body),
    responses: buildResponses(route),
  };

  if (route.role !== "public") {
    const roleNote = `Requires the \`${route.role}\` role.`;
    operation.description = route.description ? `${route.description} ${roleNote}` : roleNote;
    // The empty alternative makes the token optional, since a node may run without a token file.
    operation.security = [{ token: [] }, {}];
  }

  return operation;
}

/** Joins the method and the path in camel case: `GET /kv/{key}` becomes `getKvKey`. */
function toOperationId({ method, path }: Route): string {
  return `${method}${path}`.replace(/\W+(\w?)/g, (_match, letter: string) => letter.toUpperCase());
}

function buildPathParameters(route: Route): JsonObject[] {
  if (!route.path.includes("{key}")) {
    return [];
  }

  const description = route.pathParameterDescription ?? KEY_DESCRIPTION;
  return [{ name: "key", in: "path", required: true, description, schema: KEY_SCHEMA }];
}

/** Builds one parameter for each property of an object schema. */
function buildParameters(location: "query" | "header", objectSchema?: z.ZodType): JsonObject[] {
  if (objectSchema === undefined) {
    return [];
  }

  const { properties = {}, required = [] } = toJsonSchema(objectSchema) as {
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

function buildJsonRequestBody(schema: z.ZodType): JsonObject {
  const acceptsEmptyBody = schema.safeParse(undefined).success;
  return {
    required: !acceptsEmptyBody,
    content: { "application/json": { schema: toJsonSchema(schema) } },
  };
}

function buildResponses(route: Route): JsonObject {
  const responses: JsonObject = {};
  for (const [status, response] of Object.entries(route.responses)) {
    responses[status] = buildResponse(response);
  }

  responses.default = {
    description: "An error, as an RFC 9457 problem document",
    headers: buildHeaders(COMMON_RESPONSE_HEADERS),
    content: { [PROBLEM_CONTENT_TYPE]: { schema: { $ref: "#/components/schemas/Problem" } } },
  };
  return responses;
}

function buildResponse({ description, contentType, schema, headers }: RouteResponse): JsonObject {
  const response: JsonObject = {
    description,
    headers: buildHeaders({ ...headers, ...COMMON_RESPONSE_HEADERS }),
  };

  if (contentType !== undefined) {
    const jsonSchema = schema === undefined ? {} : toJsonSchema(schema);
    response.content = { [contentType]: { schema: jsonSchema } };
  }
  return response;
}

function buildHeaders(descriptions: Record<string, string>): JsonObject {
  const headers: JsonObject = {};
  for (const [name, description] of Object.entries(descriptions)) {
    headers[name] = { description, schema: { type: "string" } };
  }
  return headers;
}

/** Describes what is on the wire, which is a zod schema's input, before any transforms. */
function toJsonSchema(schema: z.ZodType): JsonObject {
  const jsonSchema = z.toJSONSchema(schema, { io: "input" });
  delete jsonSchema.$schema;
  return jsonSchema;
}
