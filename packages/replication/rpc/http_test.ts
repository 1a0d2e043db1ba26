import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { expect } from "chai";
import { readBody } from "./http.ts";

describe("readBody", () => {
  it("rejects a body whose connection closes before its announced length", async () => {
    await using server = createServer().listen(0, "127.0.0.1");
    await once(server, "listening");
    const socket = connect((server.address() as AddressInfo).port, "127.0.0.1");
    socket.write("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\nhalf");
    const [request] = (await once(server, "request")) as [IncomingMessage];

    const [body] = await Promise.allSettled([readBody(request, () => socket.destroy())]);

    expect(body.status).to.equal("rejected");
  });
});
