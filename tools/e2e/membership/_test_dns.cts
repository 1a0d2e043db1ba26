// Preloaded into a node, so that a test can change what a DNS name resolves to, as Kubernetes does
// when pods come and go. The name `x.test` has the addresses in the file of that name in the
// temporary directory.
const dns = process.getBuiltinModule("node:dns/promises");
const { readFile } = process.getBuiltinModule("node:fs/promises");
const directory = process.getBuiltinModule("node:os").tmpdir();
const systemLookup = dns.lookup;

Object.assign(dns, {
  async lookup(name: string, options: { all: true }) {
    if (!name.endsWith(".test")) {
      return systemLookup(name, options);
    }
    const addresses = await readFile(`${directory}/${name}`, "utf8");
    return addresses.split(",").map((address) => ({ address, family: 4 }));
  },
});
process.getBuiltinModule("node:module").syncBuiltinESMExports();
