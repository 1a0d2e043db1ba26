// Serves an empty npm registry on loopback, and sends its URL to the parent process. It also
// stands in for both sides of trusted publishing, which Verdaccio lacks.
import process from "node:process";
import { runServer } from "verdaccio";

const ID_TOKEN = "workflow-identity";
const EXCHANGE_PATH = "/-/npm/v1/oidc/token/exchange/package/";

const [storage] = process.argv.slice(2);
const server = await runServer({
  storage,
  self_path: storage,
  uplinks: {},
  packages: { "@dnd/*": { access: "$all", publish: "$all" } },
  log: { type: "stdout", level: "error" },
});

const [serveRegistry] = server.listeners("request");
server.removeAllListeners("request").on("request", (request, response) => {
  const { url, headers } = request;
  if (url.startsWith("/id-token?")) {
    response.end(JSON.stringify({ value: ID_TOKEN }));
  } else if (url.startsWith(EXCHANGE_PATH) && headers.authorization === `Bearer ${ID_TOKEN}`) {
    response.end(JSON.stringify({ token: "short-lived" }));
  } else {
    serveRegistry(request, response);
  }
});
server.listen(0, "127.0.0.1", () => process.send(`http://127.0.0.1:${server.address().port}/`));
process.on("disconnect", () => process.exit());
