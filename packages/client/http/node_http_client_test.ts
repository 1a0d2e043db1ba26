import { once } from "node:events";
import type { Socket } from "node:net";
import { expect } from "chai";
import { useScriptedNode } from "../_test_utils.ts";

describe("The HTTP client on Node.js", () => {
  const fixture = useScriptedNode();

  function recordSockets(): Socket[] {
    const sockets: Socket[] = [];
    fixture.node.respond((request, response) => {
      sockets.push(request.socket);
      response.writeHead(200, { etag: '"1"', "keep-alive": "timeout=60" }).end();
    });
    return sockets;
  }

  it("reuses its connection", async () => {
    const sockets = recordSockets();

    await fixture.client.put("k", 1);
    await fixture.client.put("k", 2);

    expect(new Set(sockets).size).to.equal(1);
  });

  it("does not reuse a connection on which a response arrived while it was idle", async () => {
    const sockets = recordSockets();
    await fixture.client.put("k", 1);
    const idle = sockets[0] as Socket;

    idle.write("HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\n\r\n");
    await once(idle, "close");
    await fixture.client.put("k", 2);

    expect(new Set(sockets).size).to.equal(2);
  });
});
