import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { setTimeout } from "node:timers/promises";
import { connect, createServer, type TLSSocket } from "node:tls";
import { expect } from "chai";
import { testdataPath } from "../http/_test_utils.ts";
import { isStillSending } from "./client_port.ts";

const MIB = 1024 * 1024;

describe("isStillSending", () => {
  it("tells a slow reader of one large TLS write from a stalled one", async () => {
    const [cert, key] = ["cert.pem", "key.pem"].map((name) => readFileSync(testdataPath(name)));
    const server = createServer({ cert, key });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = server.address() as AddressInfo;
    const client = connect({ host: "127.0.0.1", port, rejectUnauthorized: false });
    const [socket] = (await once(server, "secureConnection")) as [TLSSocket];

    try {
      socket.write(Buffer.alloc(64 * MIB));
      do {
        await setTimeout(50);
      } while (isStillSending(socket));

      let receivedBytes = 0;
      for await (const chunk of client.iterator({ destroyOnReturn: false })) {
        receivedBytes += (chunk as Buffer).length;
        if (receivedBytes > 12 * MIB) {
          break;
        }
      }
      expect(isStillSending(socket)).to.equal(true);
    } finally {
      socket.destroy();
      client.destroy();
      server.close();
    }
  });
});
