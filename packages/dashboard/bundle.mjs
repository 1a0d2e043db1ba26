// Bundles the browser code and its assets into dist/bundle, where readDashboard() finds them.
// @dnd/client and its dependencies must be compiled first.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";
import { build } from "esbuild";

// Preact's license must accompany every copy of its code.
const preactLicenseUrl = new URL("LICENSE", import.meta.resolve("preact/package.json"));
const preactLicense = readFileSync(preactLicenseUrl, "utf8");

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

// Replace each file atomically, because a running node may be reading the previous bundle.
for (const { path, contents } of outputFiles) {
  const temporaryPath = `${path}.${process.pid}.tmp`;

  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(temporaryPath, contents);
  renameSync(temporaryPath, path);
}
