/**
 * Node.js module hooks that apply one mutant while its file is being loaded. They mutate and
 * transpile the TypeScript source, so a mutant does not depend on what the compiler emits. Files on
 * disk are not changed. Register the hooks before importing the code under test:
 * `register(import.meta.resolve("@dnd/simulation/mutation-loader"), { data: mutant })`.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import type { InitializeHook, LoadHook } from "node:module";
import type { Mutant } from "./mutant.ts";

let activeMutant: Mutant;

export const initialize: InitializeHook<Mutant> = (mutant) => {
  activeMutant = mutant;
};

export const load: LoadHook = async (url, context, nextLoad) => {
  const sourceUrl = url.replace(/^(.*)\/dist\/(.*)\.js$/, "$1/$2.ts");
  if (!sourceUrl.endsWith(`/${activeMutant.file}`)) {
    return nextLoad(url, context);
  }

  const source = applyMutant(await readFile(new URL(sourceUrl), "utf8"), activeMutant);
  return { format: "module", source: await transpile(source), shortCircuit: true };
};

/**
 * Returns the mutated source of a file.
 *
 * @throws {Error} unless the mutant's `original` occurs exactly once
 */
export function applyMutant(source: string, { file, original, replacement }: Mutant): string {
  const parts = source.split(patternOf(original));
  const occurrences = parts.length - 1;
  if (occurrences !== 1) {
    throw new Error(
      `Cannot apply the mutant: ${JSON.stringify(original)} occurs ${occurrences} times in ` +
        `${file} instead of once. Update it in tools/simulation/mutation/mutants.ts`,
    );
  }
  return parts.join(replacement);
}

/** Matches code however it is wrapped and indented, with or without trailing commas. */
function patternOf(code: string): RegExp {
  const tokens = code.match(/\w+|\S/g) ?? [];
  const patterns = tokens.map((token) => {
    if (/\w/.test(token)) {
      return `\\b${token}\\b`;
    }
    return ")]}".includes(token) ? `,?\\s*\\${token}` : `\\${token}`;
  });
  return new RegExp(patterns.join("\\s*"));
}

async function transpile(source: string): Promise<string> {
  // Loading the compiler is slow, and most users of this module never get here.
  const { default: ts } = await import("typescript");
  const { outputText, diagnostics = [] } = ts.transpileModule(source, {
    reportDiagnostics: true,
    compilerOptions: {
      target: ts.ScriptTarget.ES2023,
      module: ts.ModuleKind.ESNext,
      verbatimModuleSyntax: true,
      rewriteRelativeImportExtensions: true,
    },
  });

  // The compiler emits code even for a source that it could not parse.
  if (diagnostics[0] !== undefined) {
    throw new SyntaxError(ts.flattenDiagnosticMessageText(diagnostics[0].messageText, "\n"));
  }
  return outputText;
}
