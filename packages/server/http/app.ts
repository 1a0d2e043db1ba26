// Assembles the middleware and the routes. A request passes through three stages:
//
//   1. `handleRequest`: connection limits, refusal under overload, errors and metrics.
//   2. Access control, except on public routes: Host, CORS, authentication, authorization.
//   3. The resource limits, which read and validate the input and call the route's handler.
//
// The API runs either as a standalone Koa app or mounted in the app of a program that embeds the
// node. A mounted API must leave that program's requests alone, so it runs the first stage per
// route instead of for the whole app.
import { DndError, type OperationWith } from "@dnd/api";
import { performance } from "@dnd/async";
import { REJECTIONS } from "@dnd/replication";
import Router from "@koa/router";
import Koa from "koa";
import type { ApiContext } from "./api_context.ts";
import { checkOrigin } from "./middleware/cors.ts";
import { respondWithError } from "./middleware/errors.ts";
import { checkHost, checkRequestTarget } from "./middleware/host.ts";
import { identifyRequest, recordRequest } from "./middleware/observability.ts";
import { openApiRoute } from "./openapi.ts";
import { isKeyOperation } from "./operations.ts";
import type { Http1Context, Middleware, RequestContext, RequestState } from "./request_context.ts";
import type { Route } from "./route.ts";
import { clusterRoutes } from "./routes/admin/cluster.ts";
import { grantsRoute } from "./routes/admin/grants.ts";
import { healthRoutes } from "./routes/admin/health.ts";
import { ringRoutes } from "./routes/admin/ring.ts";
import { topRoute } from "./routes/admin/top.ts";
import { incrementRoute, patchRoute } from "./routes/atomic.ts";
import { exportRoute, importRoute, snapshotRoute } from "./routes/backup.ts";
import { batchRoute } from "./routes/batch.ts";
import { deleteRoute, getRoute, putRoute } from "./routes/kv.ts";
import { deletePrefixRoute, listRoute } from "./routes/list.ts";
import { dashboardRoutes, docsRoutes } from "./routes/static.ts";
import { transactionRoute } from "./routes/transaction.ts";
import { watchRoute } from "./routes/watch/watch.ts";

/** Creates a Koa app that serves the API and nothing else. */
export function createApp(api: ApiContext): Koa<RequestState, Http1Context> {
  const { logger } = api.core;
  const routes = createRoutes(api);
  const app = new Koa<RequestState, Http1Context>();

  app.use((ctx, next) =>
    handleRequest(api, ctx as RequestContext, () => peekRoute(routes, ctx), next),
  );

  // A router tests every one of its routes against each request. Most requests address a single
  // key or are batches, so those routes get a small router of their own.
  const isFrequent = ({ op }: Route) => isKeyOperation(op) || op === "batch";
  const otherRoutes = routes.filter((route) => !isFrequent(route));
  app.use(createRouter(api, routes.filter(isFrequent)).routes());
  app.use(createRouter(api, otherRoutes).routes());
  app.use((ctx) => rejectUnmatched(ctx as RequestContext));

  // Errors from routes never get here. What remains is socket errors, such as a client hanging up.
  app.on("error", (error: Error) => logger.debug({ err: error }, "HTTP connection error"));

  return app;
}

/** Creates the API as router middleware, which another Koa app or router can mount. */
export function createMountableApi(api: ApiContext): Middleware {
  return createRouter(api, createRoutes(api), { isMounted: true }).routes();
}

/** Finds the route of a request at far less cost than the router, so that a refusal is cheap. */
function peekRoute(routes: Route[], request: { method: string; url: string }): Route | undefined {
  const method = request.method === "HEAD" ? "get" : request.method.toLowerCase();
  const [path = ""] = request.url.split("?", 1);
  const matches = (template: string) =>
    template.endsWith("{key}") ? path.startsWith(template.replace("{key}", "")) : path === template;
  return routes.find((route) => route.method === method && matches(route.path));
}

/** What happens to every request, before and after its route. */
async function handleRequest(
  api: ApiContext,
  ctx: RequestContext,
  findRoute: () => Route | undefined,
  serve: (ctx: RequestContext) => unknown,
): Promise<void> {
  const { core, limits, access, metrics } = api;
  const { req, res } = ctx;
  ctx.state.arrivedAt = performance.now();
  core.replicator.recordProgress();

  // A response without a socket belongs to a pipelined request: Node.js assigns the socket only
  // once the previous responses have been flushed. Wait for that, to run one request at a time.
  if (res.socket === null) {
    await limits.connections.awaitPipeline(ctx);
    if (ctx.socket.destroyed) {
      ctx.respond = false;
      return;
    }
  }
  limits.connections.closeIfStalled(ctx);
  identifyRequest(api, ctx);
  // A proxy may cache whatever does not forbid it, even a 404. A route can replace the header.
  if (req.method === "GET" || req.method === "HEAD") {
    res.setHeader("Cache-Control", "no-store");
  }

  const startedAt = performance.now();
  try {
    checkRequestTarget(ctx);
    if (limits.refuseIfOverloaded(ctx, findRoute)) {
      // Add the CORS headers. Without them, a browser would hide the 429 from the page, which could
      // then not know that it may retry.
      checkOrigin(core.settings, ctx);
      core.failures.recordIfRefusal(REJECTIONS.overloaded);
      core.activity.overload.recordBacklog();
      metrics.operations.http.record(true);
      metrics.traffic.record({ requests: 1, errors: 1 });
      return;
    }
    await serve(ctx);
  } catch (error) {
    respondWithError(core, ctx, error);
  } finally {
    access.release(ctx);
    limits.connections.disposeOfUnreadBody(ctx);
  }
  recordRequest(api, ctx, performance.now() - startedAt);
}

function createRoutes(api: ApiContext): Route[] {
  const keyRoutes = Object.values({
    put: [putRoute(api.core, "put"), putRoute(api.core, "post")],
    get: getRoute(api.core),
    delete: deleteRoute(api.core),
    increment: incrementRoute(api.core),
    patch: patchRoute(api.core),
  } satisfies Record<OperationWith<{ route: object }>, Route | Route[]>).flat();
  const routes = [
    ...keyRoutes,
    listRoute(api),
    deletePrefixRoute(api),
    batchRoute(api),
    transactionRoute(api),
    watchRoute(api),
    exportRoute(api.core),
    importRoute(api),
    snapshotRoute(api),
    ...clusterRoutes(api),
    ...ringRoutes(api),
    topRoute(api.core),
    grantsRoute(),
    ...healthRoutes(api),
    ...docsRoutes(),
    ...dashboardRoutes(),
  ];
  return [...routes, openApiRoute(routes)];
}

function createRouter(
  api: ApiContext,
  routes: readonly Route[],
  { isMounted = false } = {},
): Router<RequestState, Http1Context> {
  const { settings } = api.core;
  const checkHostOf = checkHost(settings);
  const checkBrowser = (ctx: RequestContext) => {
    checkHostOf(ctx);
    checkOrigin(settings, ctx);
  };
  const toMiddleware = (serve: (ctx: RequestContext) => unknown, route?: Route): Middleware =>
    isMounted ? (ctx) => handleRequest(api, ctx, () => route, serve) : serve;

  // By default, the router would treat `/KV/a` as `/kv/a`, and `/kv/` (an empty key) as `/kv`.
  const router = new Router<RequestState, Http1Context>({ sensitive: true, strict: true });

  for (const route of routes) {
    const serveRoute = (ctx: RequestContext) => {
      if (route.role !== "public") {
        checkBrowser(ctx);
        api.access.authorize(ctx, route, route.role);
      } else if (settings.allowOrigin.includes(ctx.get("origin"))) {
        // A client in a browser needs the CORS headers to see that its node is ready again.
        checkOrigin(settings, ctx);
      }
      return api.calls.run(() => api.limits.serve(route, ctx));
    };
    router[route.method](toRouterPath(route), toMiddleware(serveRoute, route));
  }

  // `router.allowedMethods()` would answer a CORS preflight without checking its origin.
  for (const path of new Set(routes.map(toRouterPath))) {
    const serveOptions = (ctx: RequestContext) => {
      checkBrowser(ctx);
      respondToOptions(ctx);
    };
    router.options(path, toMiddleware(serveOptions));
  }

  return router;
}

/** Converts an OpenAPI path template to the router's syntax, in which `{*key}` spans slashes. */
function toRouterPath({ path }: Route): string {
  return path.replace("{key}", "{*key}");
}

function respondToOptions(ctx: RequestContext): void {
  ctx.set("Allow", allowedMethods(ctx).join(", "));
  ctx.status = 204;
}

function rejectUnmatched(ctx: RequestContext): never {
  const methods = allowedMethods(ctx);
  if (methods.length === 0) {
    throw new DndError("no-such-route", `No route matches ${ctx.path}; see /openapi.json`);
  }

  const allow = methods.join(", ");
  ctx.set("Allow", allow);
  throw new DndError(
    "method-not-allowed",
    `${ctx.path} does not support ${ctx.method}; use ${allow}`,
  );
}

/** Returns the methods of all routes that match the path of the request. */
function allowedMethods(ctx: RequestContext): string[] {
  const methods = (ctx.matched ?? []).flatMap((layer) => layer.methods);
  return [...new Set(methods)];
}
