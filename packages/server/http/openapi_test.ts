// Checks the OpenAPI document against a live node, with Ajv as an independent validator: the node
// must accept a request exactly when the document allows it, and respond as documented.
import { MAX_KEY_BYTES } from "@dnd/api";
import { Ajv2020, type SchemaObject, type ValidateFunction } from "ajv/dist/2020.js";
import { expect } from "chai";
import { useNode } from "./_test_utils.ts";

type Content = Record<string, { schema?: SchemaObject }>;

interface Parameter {
  name: string;
  in: "path" | "query" | "header";
  required: boolean;
  schema: SchemaObject;
}

interface Operation {
  method: string;
  path: string;
  operationId: string;
  parameters: Parameter[];
  requestBody?: { content: Content };
  responses: Record<string, { content?: Content }>;
}

interface OpenApiDocument {
  paths: Record<string, Record<string, Omit<Operation, "method" | "path">>>;
  components: object;
}

/** Additions to the minimal valid request for an operation. */
interface RequestChanges {
  key?: string;
  query?: Record<string, string>;
  headers?: Record<string, string>;
  body?: string;
}

/** Valid and invalid values, all of which are tried for every parameter. */
const PARAMETER_SAMPLES = Object.values({
  numbers: ["0", "1", "007", "300", "1000", "1001", "1e2", "-1", "1.5"],
  durations: ["15m", "1h30m", "30m1h", "1.5h", "0s", "9m ", "99999d", "100000d", "soon"],
  keywords: ["true", "TRUE", "all", "many"],
  etags: ["*", '"a"', '"a", "b"', 'W/"a"', '"a'],
  other: ["", " ", "a/b", "a%b", "é", "YQ", "YQ=="],
}).flat();

/** Printable ASCII without surrounding whitespace, which a header transmits unchanged. */
const HEADER_SAMPLES = PARAMETER_SAMPLES.filter((text) => /^[!-~]([ -~]*[!-~])?$/.test(text));

/** Replacements that are tried for every part of a JSON body. */
const JSON_SAMPLES = [null, true, -1, "", "put", [], {}];

/** A valid body for each operation that takes JSON, by operation id. */
const VALID_BODIES: Record<string, unknown> = {
  runBatch: {
    ops: [
      { op: "put", key: "a", value: "x", encoding: "utf8", contentType: "text/plain", ttl: "1h" },
      { op: "get", key: "a" },
      { op: "touch", key: "a", ttl: "1h", ifMatch: "*" },
      { op: "delete", key: "a", ifNoneMatch: "b" },
    ],
  },
  runTransaction: {
    ops: [
      { op: "put", key: "a", value: "x", ttl: "1h" },
      { op: "get", key: "a" },
      { op: "delete", key: "a", ifMatch: "*" },
    ],
  },
  joinCluster: { peers: ["127.0.0.1:1", "[::1]:65535"] },
  forgetMember: { node: "a" },
  leaveCluster: {},
  initCluster: {},
  updateRing: { replicas: 3 },
};

describe("the OpenAPI document", () => {
  const api = useNode();
  const ajv = new Ajv2020({ strict: false, validateFormats: false });
  const validators = new Map<SchemaObject, ValidateFunction>();
  let components: object;
  let operations: Operation[];
  let jsonBodyOperations: Operation[];
  let otherOperations: Operation[];

  before(async () => {
    const response = await fetch(`http://${api.address}/openapi.json`);
    const document = (await response.json()) as OpenApiDocument;

    operations = listOperations(document);
    components = document.components;
    jsonBodyOperations = operations.filter(({ operationId }) => operationId in VALID_BODIES);
    otherOperations = operations.filter(({ operationId }) => !(operationId in VALID_BODIES));
  });

  function matchesSchema(schema: SchemaObject, value: unknown): boolean {
    const validator = validators.get(schema) ?? ajv.compile({ ...schema, components });
    validators.set(schema, validator);
    return validator(value);
  }

  /** A parameter is text on the wire, but its schema may describe an integer or a boolean. */
  function allowsParameter({ schema }: Parameter, text: string): boolean {
    const isLiteral = /^(-?(0|[1-9]\d*)|true|false)$/.test(text);
    return matchesSchema(schema, text) || (isLiteral && matchesSchema(schema, JSON.parse(text)));
  }

  /** Whether a request passes the node's validation. Also asserts that the response is valid. */
  async function isAccepted(operation: Operation, changes: RequestChanges = {}): Promise<boolean> {
    const response = await fetch(buildRequest(operation, { address: api.address, ...changes }));
    const label = `${operation.operationId} ${JSON.stringify(changes)} -> ${response.status}`;

    expect(response.status, label).not.to.equal(500);
    // A transaction also fails for what no schema can express, and a batch reports in a result.
    const isOperationError =
      response.status === 400 && (await response.clone().text()).includes("of the transaction: ");
    await expectDocumentedResponse(response, { operation, label });
    return isOperationError || (response.status !== 400 && response.status !== 415);
  }

  async function expectDocumentedResponse(
    response: Response,
    { operation, label }: { operation: Operation; label: string },
  ): Promise<void> {
    const [contentType = ""] = (response.headers.get("content-type") ?? "").split(";");
    const range = `${Math.floor(response.status / 100)}XX`;
    const { content } = operation.responses[response.status] ?? operation.responses[range] ?? {};
    const media = content?.[contentType] ?? content?.["*/*"];

    const body = await readFiniteBody(response);
    if (contentType !== "" || body !== "") {
      expect(media, label).not.to.equal(undefined);
    }

    if (media?.schema !== undefined && contentType.endsWith("json")) {
      const documents = contentType.endsWith("ndjson") ? body.split("\n").filter(Boolean) : [body];
      for (const json of documents) {
        expect(matchesSchema(media.schema, JSON.parse(json)), `${label} ${json}`).to.equal(true);
      }
    }
  }

  it("names each operation with a distinct verb and noun", () => {
    const ids = operations.map(({ operationId }) => operationId);

    expect(ids).to.deep.equal([...new Set(ids)]);
    expect(ids.filter((id) => !/^[a-z]+([A-Z][a-z]+)+$/.test(id))).to.deep.equal([]);
  });

  it("declares one media type for each request body, which generators can encode", () => {
    for (const { operationId, requestBody } of operations.filter((op) => op.requestBody)) {
      const mediaTypes = Object.keys(requestBody?.content ?? {}).join();
      expect(mediaTypes, operationId).to.match(/^application\/(([\w-]+\+)?json|octet-stream)$/);
    }
  });

  it("starts each response with a media type that generators can decode", () => {
    for (const { operationId, responses } of operations) {
      expect(responses, operationId).to.include.keys("4XX", "5XX").but.not.include.keys("default");

      for (const { content } of Object.values(responses).filter((response) => response.content)) {
        const [first, ...rest] = Object.keys(content ?? {});
        // A stream of progress comes only on request, so a generated client need not expect it.
        const others = rest.filter((type) => !type.endsWith("ndjson"));
        const decodable = others.length > 0 ? /octet-stream$/ : /^text\/|[/+]json$|octet-stream$/;
        expect(first, operationId).to.match(decodable);
      }
    }
  });

  it("declares the size limit of a key wherever the node enforces it", async () => {
    for (const operation of otherOperations) {
      const parameter = operation.parameters.find(({ name }) => name === "key");
      if (parameter === undefined) {
        continue;
      }

      for (const length of [MAX_KEY_BYTES, MAX_KEY_BYTES + 1]) {
        const key = "k".repeat(length);
        const changes = parameter.in === "path" ? { key } : { query: { key } };
        const label = `${operation.operationId} with ${length} bytes`;
        expect(await isAccepted(operation, changes), label).to.equal(
          allowsParameter(parameter, key),
        );
      }
    }
  });

  it("lists every query parameter that the node requires", async () => {
    for (const operation of otherOperations) {
      expect(await isAccepted(operation), operation.operationId).to.equal(true);
    }
  });

  it("agrees with the node that other query parameters are invalid", async () => {
    for (const operation of otherOperations) {
      const accepted = await isAccepted(operation, { query: { unknown: "1" } });
      expect(accepted, operation.operationId).to.equal(false);
    }
  });

  it("allows exactly the query values that the node accepts", async () => {
    for (const { operation, parameter } of distinctParameters(otherOperations, "query")) {
      for (const text of PARAMETER_SAMPLES) {
        const accepted = await isAccepted(operation, { query: { [parameter.name]: text } });
        const label = `${operation.operationId} ${parameter.name}=${text}`;
        expect(accepted, label).to.equal(allowsParameter(parameter, text));
      }
    }
  });

  it("allows exactly the header values that the node accepts", async () => {
    for (const { operation, parameter } of distinctParameters(otherOperations, "header")) {
      for (const text of HEADER_SAMPLES) {
        const accepted = await isAccepted(operation, { headers: { [parameter.name]: text } });
        const label = `${operation.operationId} ${parameter.name}: ${text}`;
        expect(accepted, label).to.equal(allowsParameter(parameter, text));
      }
    }
  });

  it("allows exactly the JSON bodies that the node accepts", async () => {
    for (const operation of jsonBodyOperations) {
      const { operationId, requestBody } = operation;
      const schema = requestBody?.content["application/json"]?.schema;
      if (schema === undefined) {
        expect.fail(`${operationId} has no schema for its body`);
      }
      expect(matchesSchema(schema, VALID_BODIES[operationId]), operationId).to.equal(true);

      for (const mutation of mutations(VALID_BODIES[operationId])) {
        const allowed = matchesSchema(schema, mutation);
        if (allowed && operationId === "leaveCluster") {
          // A valid request would shut the node down.
          continue;
        }

        const body = JSON.stringify(mutation);
        expect(await isAccepted(operation, { body }), body).to.equal(allowed);
      }
    }
  });
});

function listOperations({ paths }: OpenApiDocument): Operation[] {
  return Object.entries(paths).flatMap(([path, pathItem]) =>
    Object.entries(pathItem).map(([method, operation]) => ({ ...operation, method, path })),
  );
}

/** Yields each parameter with the first operation that has it, since many are shared. */
function* distinctParameters(operations: Operation[], location: Parameter["in"]) {
  const seen = new Set<string>();
  for (const operation of operations) {
    for (const parameter of operation.parameters) {
      const signature = JSON.stringify([parameter.name, parameter.schema]);
      if (parameter.in === location && !seen.has(signature)) {
        seen.add(signature);
        yield { operation, parameter };
      }
    }
  }
}

function buildRequest(
  operation: Operation,
  options: RequestChanges & { address: string },
): Request {
  const { address, key = "k", query = {}, headers = {}, body = "1" } = options;
  const method = operation.method.toUpperCase();

  const url = new URL(operation.path.replace("{key}", key), `http://${address}`);
  for (const parameter of operation.parameters) {
    if (parameter.in === "query" && parameter.required) {
      url.searchParams.set(parameter.name, "some");
    }
  }
  for (const [name, value] of Object.entries(query)) {
    url.searchParams.set(name, value);
  }

  if (operation.requestBody === undefined) {
    return new Request(url, { method, headers });
  }
  const jsonHeaders = { "Content-Type": "application/json", ...headers };
  return new Request(url, { method, headers: jsonHeaders, body });
}

/** Returns the body as text, or an empty string for an event stream, which never ends. */
async function readFiniteBody(response: Response): Promise<string> {
  if (response.headers.get("content-type") === "text/event-stream") {
    await response.body?.cancel();
    return "";
  }
  return response.text();
}

/** Yields copies of a JSON value in which one part is replaced, removed or added. */
function* mutations(value: unknown): Generator<unknown> {
  yield* JSON_SAMPLES;

  if (Array.isArray(value)) {
    for (const [index, element] of value.entries()) {
      for (const mutation of mutations(element)) {
        yield value.with(index, mutation);
      }
    }
  } else if (typeof value === "object" && value !== null) {
    yield { ...value, unknown: 1 };

    const properties = Object.entries(value);
    for (const [name, property] of properties) {
      yield Object.fromEntries(properties.filter(([otherName]) => otherName !== name));
      for (const mutation of mutations(property)) {
        yield { ...value, [name]: mutation };
      }
    }
  }
}
