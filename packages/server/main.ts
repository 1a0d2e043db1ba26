// The command line: `bin/dnd.js` imports this file.
import process from "node:process";
import { run } from "./cli/run.ts";

process.exitCode = await run(process.argv.slice(2));
// The message channel of a supervisor must not keep a command alive that is done.
process.channel?.unref();
