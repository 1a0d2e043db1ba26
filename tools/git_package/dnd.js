#!/usr/bin/env node
// The `dnd` command of an installation from the git URL. See tools/release/prepare.mjs.
await import(new URL("bin/dnd.js", import.meta.resolve("@dnd/server/package.json")).href);
