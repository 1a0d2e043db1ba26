// Preloaded into a node, so that a test can change what a DNS name resolves to, as Kubernetes does
// when pods come and go. The name `x.test` has the addresses in the file of that name in the
// temporary directory.
import dns, { type LookupAddress, type LookupAllOptions } from "node:dns";
import { readFile } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

type Callback = (error: Error | null, addresses: LookupAddress[]) => void;

const systemLookup = dns.lookup;

Object.assign(dns, {
  lookup(name: string, options: LookupAllOptions, callback: Callback) {
    if (!name.endsWith(".test")) {
      return systemLookup(name, options, callback);
    }
    readFile(join(tmpdir(), name), "utf8", (error, text) => {
      const addresses = error ? [] : text.split(",").map((address) => ({ address, family: 4 }));
      callback(error, addresses);
    });
  },
});
