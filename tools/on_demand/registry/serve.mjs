// Serves an empty npm registry on loopback, and sends its URL to the parent process.
import process from "node:process";
import { runServer } from "verdaccio";

const [storage] = process.argv.slice(2);
const server = await runServer({
  storage,
  self_path: storage,
  uplinks: {},
  packages: { "@dnd/*": { access: "$all", publish: "$all" } },
  log: { type: "stdout", level: "error" },
});
server.listen(0, "127.0.0.1", () => process.send(`http://127.0.0.1:${server.address().port}/`));
process.on("disconnect", () => process.exit());
