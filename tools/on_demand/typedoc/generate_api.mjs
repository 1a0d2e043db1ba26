// Generates the TypeScript API reference in packages/docs/api, from the doc comments of the public
// packages. Packing @dnd/docs runs this, and so does `npx nx run docs:api`.
//
// TypeDoc reads the packages as source files, so they need not be built.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Application, Converter, ReflectionKind } from "typedoc";
import ts from "typescript";
import { publicPackages } from "../../release/tarballs.mjs";
import { ROOT } from "../../workspace.mjs";

/** The index lists these packages first. */
const MAIN_PACKAGES = ["@dnd/client", "@dnd/server"];

/** These packages hold static files for the server. */
const UNDOCUMENTED_PACKAGES = ["@dnd/dashboard", "@dnd/docs"];

/** Returns the import specifier and the source file of each entry point of a package. */
function entryPointsOf(packageName) {
  const { directory, manifest } = publicPackages.get(packageName);

  return Object.entries(manifest.exports)
    .filter(([, target]) => target.types !== undefined)
    .map(([subpath, target]) => {
      const source = target.types.replace("dist/", "").replace(".d.ts", ".ts");
      return [packageName + subpath.slice(1), join(directory, source)];
    });
}

const entryPoints = [...new Set([...MAIN_PACKAGES, ...publicPackages.keys()])]
  .filter((name) => !UNDOCUMENTED_PACKAGES.includes(name))
  .flatMap(entryPointsOf);
const files = entryPoints.map(([, file]) => file);

const options = {
  name: "TypeScript API",
  entryPoints: files,
  out: join(ROOT, "packages/docs/api"),
  plugin: ["typedoc-plugin-markdown"],
  readme: "none",
  logLevel: "Warn",
  // The build has checked the types already.
  skipErrorChecking: true,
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

const config = JSON.parse(readFileSync(join(ROOT, "tsconfig.base.json"), "utf8"));
const { options: compilerOptions } = ts.convertCompilerOptionsFromJson(
  {
    ...config.compilerOptions,
    composite: false,
    lib: ["es2023", "esnext.disposable", "dom", "dom.asynciterable"],
    typeRoots: ["node_modules/@types"],
    paths: Object.fromEntries(entryPoints.map(([specifier, file]) => [specifier, [file]])),
  },
  ROOT,
);
app.options.setCompilerOptions(files, compilerOptions, undefined);

// TypeDoc names a module after its file, but readers know it by its import specifier.
app.converter.on(Converter.EVENT_CREATE_DECLARATION, (context, reflection) => {
  if (reflection.kindOf(ReflectionKind.Module)) {
    const source = context.getSymbolFromReflection(reflection)?.declarations?.[0];
    const entryPoint = entryPoints.find(([, file]) => file === source?.getSourceFile().fileName);
    reflection.name = entryPoint?.[0] ?? reflection.name;
  }
});

const project = await app.convert();
if (project === undefined) {
  throw new Error("TypeDoc could not convert the sources");
}
await app.generateOutputs(project);
