// The documentation and the dashboard. Their files contain no secrets, so the routes are public and
// can be linked from other sites. The dashboard gets its data from the API, like any other client.
import { DndError } from "@dnd/api";
import { type Dashboard, readDashboard, type WebFile } from "@dnd/dashboard";
import { readDocs, readNotFoundPage } from "@dnd/docs";
import type { RequestContext } from "../request_context.ts";
import { defineRoute, keyFromPath, type Route } from "../route.ts";

const DOCS_HOME_PAGE = "getting_started.md";
const DASHBOARD_ASSET_PREFIX = "dashboard/";

/** Allows only same-origin scripts, styles and images, and forbids inline code and framing. */
const DOCS_CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

export function docsRoutes(): Route[] {
  return [
    defineRoute({
      operationId: "openDocs",
      method: "get",
      path: "/docs",
      summary: "Open the documentation",
      role: "public",
      responses: {
        200: { description: "The first page, after a redirect", contentType: "text/html" },
      },
      handle(ctx) {
        // The URL is relative, so that it also works when the API is mounted under a prefix.
        ctx.redirect(`docs/${DOCS_HOME_PAGE}`);
      },
    }),

    defineRoute({
      operationId: "getDocsPage",
      method: "get",
      path: "/docs/{key}",
      summary: "Get a documentation page",
      role: "public",
      pathParameterDescription: "The file name, such as `guide.md`",
      responses: { 200: { description: "An HTML page or one of its assets", contentType: "*/*" } },
      handle(ctx) {
        // No file name needs escaping, so a malformed escape is just another unknown address.
        const [name = ""] = ctx.captures ?? [];
        if (name === "") {
          ctx.redirect(DOCS_HOME_PAGE);
          return;
        }

        const file = readDocs(name);
        // A browser gets a page from which to continue, and a program gets the usual error.
        if (file === undefined && ctx.accepts("json", "html") !== "html") {
          throw new DndError(
            "no-such-route",
            `Documentation page ${JSON.stringify(name)} not found`,
          );
        }

        ctx.set({
          "Cache-Control": "no-cache",
          "Content-Security-Policy": DOCS_CONTENT_SECURITY_POLICY,
          "X-Content-Type-Options": "nosniff",
        });
        const { type, body } = file ?? readNotFoundPage(name);
        ctx.status = file === undefined ? 404 : 200;
        ctx.type = type;
        ctx.body = body;
      },
    }),
  ];
}

export function dashboardRoutes(): Route[] {
  let cachedDashboard: Dashboard | undefined;
  const getDashboard = () => (cachedDashboard ??= readDashboard(DASHBOARD_ASSET_PREFIX));

  return [
    defineRoute({
      operationId: "openDashboard",
      method: "get",
      path: "/",
      summary: "Open the dashboard",
      role: "public",
      responses: { 200: { description: "The dashboard's HTML page", contentType: "text/html" } },
      handle(ctx) {
        sendFile(ctx, getDashboard().page);
      },
    }),

    defineRoute({
      operationId: "getDashboardAsset",
      method: "get",
      path: `/${DASHBOARD_ASSET_PREFIX}{key}`,
      summary: "Get a dashboard asset",
      role: "public",
      pathParameterDescription: "The file name",
      responses: { 200: { description: "A script or another asset", contentType: "*/*" } },
      handle(ctx) {
        const name = keyFromPath(ctx);
        const file = getDashboard().files.get(name);
        if (file === undefined) {
          throw new DndError("no-such-route", `Dashboard asset ${JSON.stringify(name)} not found`);
        }
        sendFile(ctx, file);
      },
    }),
  ];
}

function sendFile(ctx: RequestContext, file: WebFile): void {
  ctx.set(file.headers);

  if (ctx.acceptsEncodings("gzip", "identity") === "gzip") {
    ctx.set("Content-Encoding", "gzip");
    ctx.body = file.gzipped;
  } else {
    ctx.body = file.body;
  }
}
