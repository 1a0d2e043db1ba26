#!/usr/bin/env node
import { existsSync } from "node:fs";
import process from "node:process";

const entryPoint = new URL(import.meta.resolve("#main"));

const problem = existsSync(entryPoint)
  ? (await import("#runtime")).findRuntimeProblem()
  : "The server is not built. Run `npx nx run server:build` first";

if (problem === undefined) {
  await import(entryPoint.href);
} else {
  process.stderr.write(`dnd: ${problem}\n`);
  process.exitCode = 2;
}
