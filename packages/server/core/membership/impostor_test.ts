import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { promisify } from "node:util";
import { expect } from "chai";
import { testdataPath } from "../../http/_test_utils.ts";

describe("a server with a trusted certificate, but without the cluster key", () => {
  const environments = [
    { NODE_EXTRA_CA_CERTS: testdataPath("ca.pem") },
    { NODE_TLS_REJECT_UNAUTHORIZED: "0" },
  ];
  for (const env of environments) {
    it(`receives no RPC from a process with ${Object.keys(env).join()}`, async () => {
      const [cert, key] = ["cert.pem", "key.pem"].map((name) => readFileSync(testdataPath(name)));
      let connections = 0;
      let requests = 0;
      const impostor = createServer({ cert, key }, (_request, response) => {
        requests++;
        response.end();
      });
      impostor.on("connection", () => connections++);
      await once(impostor.listen(0, "127.0.0.1").unref(), "listening");
      const { port } = impostor.address() as AddressInfo;

      const script = `
        import { Keyring } from "${import.meta.resolve("@dnd/protocol")}";
        import { RpcClient } from "${import.meta.resolve("@dnd/replication")}";
        const { psks } = Keyring.parse("${randomBytes(32).toString("base64")}");
        const client = new RpcClient({ cluster: "dnd", id: "a", psks });
        const { signal } = new AbortController();
        console.log(await client.probe({ id: "b", address: "127.0.0.1:${port}" }, signal));`;
      const args = ["--input-type=module", "--eval", script];
      const { stdout } = await promisify(execFile)(process.execPath, args, { env });
      impostor.close();

      expect(stdout).to.equal("false\n");
      expect({ connections, requests }).to.deep.equal({ connections: 1, requests: 0 });
    });
  }
});
