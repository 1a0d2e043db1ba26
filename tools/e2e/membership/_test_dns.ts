// Preloaded into a node, so that a test can change what a DNS name resolves to, as Kubernetes does
// when pods come and go. The name `x.test` has the addresses in the file of that name in the
// temporary directory.
import dns from "node:dns/promises";
import { readFile } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";

const systemLookup = dns.lookup;

Object.assign(dns, {
  async lookup(name: string, options: { all: true }) {
    if (!name.endsWith(".test")) {
      return systemLookup(name, options);
    }
    const addresses = await readFile(join(tmpdir(), name), "utf8");
    return addresses.split(",").map((address) => ({ address, family: 4 }));
  },
});
syncBuiltinESMExports();
