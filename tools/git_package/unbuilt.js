// What every module of the package resolves to until tools/release/git_package.mjs has built it.
// The message is an import, because a named import would fail before a `throw` could run.
import "dnd was installed without its build script. Remove it, and add it again without --ignore-scripts, or in Bun with --trust";
