#!/usr/bin/env node
// The `dnd` command of an installation from the git URL. See tools/release/git_package.mjs.
import { existsSync } from "node:fs";
import process from "node:process";

const program = new URL("dist/server/bin/dnd.js", import.meta.url);

if (existsSync(program)) {
  await import(program.href);
} else {
  process.stderr.write(
    "dnd: The package was installed without its build script. Remove it, and add it again " +
      "without --ignore-scripts, or in Bun with --trust\n",
  );
  process.exitCode = 2;
}
