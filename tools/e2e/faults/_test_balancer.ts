import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import type { NodeProcess } from "@dnd/harness";

export interface Balancer extends Disposable {
  url: string;
}

/** Starts a TCP load balancer, which assigns connections in turn and has no health checks. */
export async function startBalancer(nodes: readonly NodeProcess[]): Promise<Balancer> {
  const sockets: Socket[] = [];

  const server = createServer({ noDelay: true }, (socket) => {
    const { host, httpPort } = nodes[sockets.length % nodes.length] as NodeProcess;
    sockets.push(socket);
    const backend = connect({ host: host.address, port: httpPort, noDelay: true });
    // An error destroys both sockets, which is all that the client needs to know.
    pipeline(socket, backend, socket, () => backend.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]() {
      server.close();
      sockets.forEach((socket) => socket.destroy());
    },
  };
}
