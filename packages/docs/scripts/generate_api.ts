// Generates the TypeScript API reference in `api`, from the doc comments of the public packages.
//
//     npx nx run docs:api        # rewrites the pages
//     npx nx run docs:api-check  # fails if they are out of date; part of `npm run lint`
//
// TypeDoc reads the other packages as source files, so this package does not depend on their build.
// The pages are committed, so that a build does not have to run TypeDoc.
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import process from "node:process";
import { Application, Converter, ReflectionKind, type TypeDocOptions } from "typedoc";
import type { PluginOptions } from "typedoc-plugin-markdown";
import ts from "typescript";

const PACKAGES_ROOT = resolve(import.meta.dirname, "../../..");
const API_DIRECTORY = join(PACKAGES_ROOT, "docs/api");

/** The packages whose entry points are documented, apart from those named `internal`. */
const PACKAGE_NAMES = [
  "client",
  "server",
  "api",
  "async",
  "store",
  "gossip",
  "replication",
  "protocol",
];

interface Manifest {
  name: string;
  exports: Record<string, string | { types: string }>;
}

/** Returns the source file of each entry point of a package, by import specifier. */
function entryPointsOf(packageName: string): [specifier: string, file: string][] {
  const root = join(PACKAGES_ROOT, packageName);
  const manifest = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as Manifest;

  return Object.entries(manifest.exports).flatMap(([subpath, target]) => {
    if (typeof target === "string") {
      return [];
    }
    const source = target.types.replace("dist/", "").replace(".d.ts", ".ts");
    return [[manifest.name + subpath.slice(1), join(root, source)]];
  });
}

async function generate(out: string): Promise<void> {
  const entryPoints = PACKAGE_NAMES.flatMap(entryPointsOf);
  const documented = entryPoints.filter(([specifier]) => !specifier.endsWith("/internal"));
  const files = documented.map(([, file]) => file);

  const options: TypeDocOptions & PluginOptions = {
    name: "TypeScript API",
    entryPoints: files,
    out,
    plugin: ["typedoc-plugin-markdown"],
    readme: "none",
    logLevel: "Warn",
    // The build has checked the types already.
    skipErrorChecking: true,
    // Line numbers would make the pages change with every edit.
    disableSources: true,
    excludeExternals: true,
    excludeInternal: true,
    sortEntryPoints: false,
    groupOrder: ["Functions", "Classes", "Interfaces", "*"],
    validation: { notExported: false },
    router: "module",
    entryFileName: "index",
    flattenOutputFiles: true,
    hidePageHeader: true,
    hideBreadcrumbs: true,
    useCodeBlocks: true,
    expandParameters: true,
    indexFormat: "table",
    parametersFormat: "table",
    interfacePropertiesFormat: "table",
    classPropertiesFormat: "table",
    typeAliasPropertiesFormat: "table",
    typeDeclarationFormat: "table",
    tableColumnSettings: { hideInherited: true, hideOverrides: true, hideModifiers: true },
  };
  const app = await Application.bootstrapWithPlugins(options, []);

  const { config } = ts.readConfigFile(join(PACKAGES_ROOT, "../tsconfig.base.json"), (path) =>
    readFileSync(path, "utf8"),
  ) as { config: { compilerOptions: object } };
  const { options: compilerOptions } = ts.convertCompilerOptionsFromJson(
    {
      ...config.compilerOptions,
      composite: false,
      lib: ["es2023", "esnext.disposable", "dom", "dom.asynciterable"],
      typeRoots: ["../node_modules/@types"],
      paths: Object.fromEntries(entryPoints.map(([specifier, file]) => [specifier, [file]])),
    },
    PACKAGES_ROOT,
  );
  app.options.setCompilerOptions(files, compilerOptions, undefined);

  // TypeDoc names a module after its file, but readers know it by its import specifier.
  app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
    if (reflection.kindOf(ReflectionKind.Module)) {
      const source = context.getSymbolFromReflection(reflection)?.declarations?.[0];
      const entryPoint = documented.find(([, file]) => file === source?.getSourceFile().fileName);
      reflection.name = entryPoint?.[0] ?? reflection.name;
    }
  });

  const project = await app.convert();
  if (project === undefined) {
    throw new Error("TypeDoc could not convert the sources");
  }
  await app.generateOutputs(project);
}

function readPages(directory: string): Map<string, string> {
  const names = existsSync(directory) ? readdirSync(directory) : [];
  return new Map(names.map((name) => [name, readFileSync(join(directory, name), "utf8")]));
}

function changedPages(directory: string): string[] {
  const generated = readPages(directory);
  const committed = readPages(API_DIRECTORY);
  const names = new Set([...generated.keys(), ...committed.keys()]);
  return [...names].filter((name) => generated.get(name) !== committed.get(name));
}

const directory = mkdtempSync(join(tmpdir(), "dnd-api-"));
try {
  await generate(directory);

  const changed = changedPages(directory);
  if (!process.argv.includes("--check")) {
    rmSync(API_DIRECTORY, { recursive: true, force: true });
    cpSync(directory, API_DIRECTORY, { recursive: true });
  } else if (changed.length > 0) {
    console.error(`Out of date: ${changed.join(", ")}. Run \`npx nx run docs:api\``);
    process.exitCode = 1;
  }
} finally {
  rmSync(directory, { recursive: true, force: true });
}
