import {
  type AdminApi,
  type CallOptions,
  DndError,
  hasCode,
  type InitOptions,
  type InitResult,
  invalidArgument,
  type Readiness,
  type RemovalResult,
} from "@dnd/api";
import { MAX_TIMEOUT_MS, performance } from "@dnd/async";
import { exportEntries, importEntries } from "./backup.ts";
import { decodeObject } from "../decode.ts";
import type { Send } from "../delivery/send.ts";
import { isUnsafeInPath, keyPath, withQuery } from "../paths.ts";
import type { ApiRequest, ApiResponse } from "../request.ts";
import type { Transport } from "../transport.ts";

const READINESS_POLL_INTERVAL_MS = 100;

/** A node that is not ready responds with 503, and lists its issues in the body. */
const READINESS: ApiRequest = {
  action: "check readiness",
  method: "GET",
  path: "/health/ready",
  isWrite: false,
  isCheap: true,
  acceptedStatuses: [503],
};

/** How long `init` waits beyond its timeout for the node's error, which names the silent nodes. */
const INIT_GRACE_MS = 5_000;

/** Implements {@linkcode AdminApi} over HTTP. Exports and imports use `dataTransport`. */
export function createAdminApi(transport: Transport, dataTransport: Transport): AdminApi {
  async function sendJson(
    request: Omit<ApiRequest, "isWrite">,
    body: object,
  ): Promise<RemovalResult> {
    const response = await transport.send({
      ...request,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
      isWrite: true,
    });
    const { warning } = decodeObject<RemovalResult>(response, "ok");
    return warning === undefined ? {} : { warning };
  }

  return {
    cluster: (options) => getJson(transport, { path: "/cluster", fields: ["members"] }, options),
    history: (options) =>
      getJson(transport, { path: "/cluster/history", fields: ["traffic"] }, options),
    top: (options) => getJson(transport, { path: "/top", fields: ["slowOperations"] }, options),
    readiness: (options) => transport.send({ ...READINESS, ...options }).then(decodeReadiness),
    init: (options) => initCluster(transport, options),
    export: (options = {}) => exportEntries(dataTransport, options),
    import: (lines, options) => importEntries(dataTransport, lines, options),
    ring: (options) => getJson(transport, { path: "/ring", fields: ["members"] }, options),

    async explain(key, options) {
      const path = isUnsafeInPath(key) ? withQuery("/explain", { key }) : keyPath("/explain", key);
      return getJson(transport, { path, fields: ["versions"] }, options);
    },

    async metrics(options) {
      const request = { action: "read metrics", method: "GET", path: "/metrics", isWrite: false };
      const response = await transport.send({ ...request, ...options });
      return new TextDecoder().decode(response.body);
    },

    async setRing(change, options) {
      const action = "change the replication factor";
      await sendJson({ action, method: "PUT", path: "/ring", ...options }, change);
    },

    async join(peers, options) {
      const action = "join the cluster";
      await sendJson({ action, method: "POST", path: "/cluster/join", ...options }, { peers });
    },

    async leave(options) {
      const action = "decommission the node";
      if (transport.urls.length > 1) {
        throw invalidArgument(
          `Cannot ${action}: the client has ${transport.urls.length} URLs. ` +
            "Use a client with only the URL of the node that should leave",
        );
      }

      const request = { action, method: "POST", path: "/cluster/leave", ...options };
      return sendJson({ ...request, timeoutMs: options?.timeoutMs ?? MAX_TIMEOUT_MS }, {});
    },

    async forget(node, { force, ...options } = {}) {
      const action = `forget member ${JSON.stringify(node)}`;
      const request = { action, method: "POST", path: "/cluster/forget", ...options };
      return sendJson(request, { node, force });
    },
  };
}

/** Fails over until a node is ready. At the timeout, throws `not-ready` with the latest issues. */
export async function waitUntilReady(
  transport: Transport,
  { signal, timeoutMs = transport.defaultTimeoutMs }: CallOptions = {},
): Promise<void> {
  const endsAt = performance.now() + timeoutMs;
  const poll = async (send: Send) => {
    const { ready, issues } = decodeReadiness(await transport.exchange(READINESS, send));
    if (!ready) {
      const details =
        issues?.map(({ message }) => message).join("; ") ?? "it is starting or stopping";
      throw new DndError("not-ready", `The node is not ready: ${details}`, { status: 503 });
    }
  };

  while (true) {
    try {
      const remainingMs = endsAt - performance.now();
      return await transport.retry({ ...READINESS, signal, timeoutMs: remainingMs }, poll);
    } catch (error) {
      // Another poll needs time for its own request, or it would fail with `timeout` instead.
      const hasTime = endsAt - performance.now() >= 2 * READINESS_POLL_INTERVAL_MS;
      if (!hasCode(error, "not-ready") || !hasTime) {
        throw error;
      }
    }
    await transport.sleep(READINESS_POLL_INTERVAL_MS, signal);
  }
}

async function initCluster(
  transport: Transport,
  { expect, signal, timeoutMs = transport.defaultTimeoutMs }: InitOptions = {},
): Promise<InitResult> {
  const endsAt = performance.now() + timeoutMs;
  const request = {
    action: "found a cluster",
    method: "POST",
    path: "/cluster/init",
    isWrite: true,
    signal,
    timeoutMs: Math.min(timeoutMs + INIT_GRACE_MS, MAX_TIMEOUT_MS),
  };

  const result = await transport.retry(request, (send) => {
    const remainingMs = Math.max(1, Math.ceil(endsAt - performance.now()));
    const path = withQuery(request.path, { expect, timeout: `${remainingMs}ms` });
    // The transport would retry a timeout that had no effect, although no time is left for that.
    return transport.exchange({ ...request, path }, send).catch((error: unknown) => {
      if (!hasCode(error, "timeout")) {
        throw error;
      }
      return error as DndError;
    });
  });

  if (result instanceof DndError) {
    throw result;
  }
  return decodeObject<InitResult>(result, "founded");
}

/** While a node starts or stops, it responds to every request with a problem document instead. */
function decodeReadiness(response: ApiResponse): Readiness {
  const body = decodeObject<Readiness | { code: string }>(response, "ready", "code");
  return "ready" in body ? body : { ready: false };
}

async function getJson<T>(
  transport: Transport,
  { path, fields }: { path: string; fields: string[] },
  options?: CallOptions,
): Promise<T> {
  const request = { action: `read ${path}`, method: "GET", isWrite: false, path, ...options };
  return decodeObject<T>(await transport.send(request), ...fields);
}
