// Bundles the browser code and its assets. The build writes them to dist/bundle, where
// readDashboard() finds them.
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { build } from "esbuild";

// Preact's license must accompany every copy of its code.
const preactLicenseUrl = new URL("LICENSE", import.meta.resolve("preact/package.json"));
const preactLicense = readFileSync(preactLicenseUrl, "utf8");

/** Returns the contents of each file, by name. */
export async function bundle() {
  const { outputFiles } = await build({
    absWorkingDir: import.meta.dirname,
    entryPoints: ["main.tsx", "style.css", "icon.svg"],
    outdir: "dist/bundle",
    loader: { ".svg": "copy" },
    bundle: true,
    format: "esm",
    target: "es2023",
    minify: true,
    footer: { js: `/*! Includes Preact.\n\n${preactLicense}*/` },
    write: false,
  });

  return new Map(outputFiles.map(({ path, contents }) => [basename(path), contents]));
}
