import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";

/** A static file, ready to be sent in response to a `GET` request. */
export interface WebFile {
  /** The response headers, apart from `Content-Length` and `Content-Encoding`. */
  headers: Readonly<Record<string, string>>;
  body: Buffer;
  /** The compressed body, for clients that accept `Content-Encoding: gzip`. */
  gzipped: Buffer;
}

/** The files that a server needs to serve the dashboard. */
export interface Dashboard {
  /** The HTML page. */
  page: WebFile;
  /** The script, stylesheet and icon that the page loads, by file name. */
  files: ReadonlyMap<string, WebFile>;
}

/** Where the build writes the output of `bundle.mjs`. Tests load this source, outside `dist`. */
const BUNDLE_PATH = import.meta.url.endsWith(".ts") ? "dist/bundle/" : "bundle/";
const BUNDLE_URL = new URL(BUNDLE_PATH, import.meta.url);

/** Allows same-origin resources only, and forbids inline code and framing. */
const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "connect-src 'self'",
  "img-src 'self' blob:",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

/**
 * Reads the bundled dashboard from disk and compresses it. The call is synchronous, so keep the
 * result instead of calling it for each request.
 *
 * @param assetPath The URL prefix under which the server serves `files`, relative to the page and
 * with a trailing slash, such as `dashboard/`.
 * @throws If the bundle is missing, as in a source checkout that was compiled with `tsc` alone.
 */
export function readDashboard(assetPath: string): Dashboard {
  const script = readAsset("main.js", "text/javascript; charset=utf-8");
  const stylesheet = readAsset("style.css", "text/css; charset=utf-8");
  const icon = readAsset("icon.svg", "image/svg+xml");

  const html = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>dnd</title>
<link rel="icon" href="${assetPath}${icon.name}">
<link rel="stylesheet" href="${assetPath}${stylesheet.name}">
<script type="module" src="${assetPath}${script.name}"></script>
<noscript>
The dashboard requires JavaScript. Cluster status is also available as <a href="cluster">JSON</a>.
</noscript>
</html>
`;
  const page = createWebFile(Buffer.from(html), {
    "Content-Type": "text/html; charset=utf-8",
    "Cache-Control": "no-cache",
    "Content-Security-Policy": CONTENT_SECURITY_POLICY,
    "Referrer-Policy": "no-referrer",
  });

  const files = new Map([script, stylesheet, icon].map(({ name, file }) => [name, file]));
  return { page, files };
}

/** Reads a bundled file and names it after its content, so that browsers can cache it forever. */
function readAsset(fileName: string, contentType: string): { name: string; file: WebFile } {
  let body: Buffer;
  try {
    body = readFileSync(new URL(fileName, BUNDLE_URL));
  } catch (cause) {
    const remedy = 'run "npx nx run dashboard:build"';
    throw new Error(`Cannot read ${fileName} from the dashboard bundle: ${remedy}`, { cause });
  }

  const hash = createHash("sha256").update(body).digest("hex").slice(0, 10);
  const file = createWebFile(body, {
    "Content-Type": contentType,
    "Cache-Control": "public, max-age=31536000, immutable",
  });

  return { name: `${hash}-${fileName}`, file };
}

function createWebFile(body: Buffer, headers: Record<string, string>): WebFile {
  return {
    headers: { ...headers, "X-Content-Type-Options": "nosniff", Vary: "Accept-Encoding" },
    body,
    gzipped: gzipSync(body),
  };
}
