import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import type { NodeProcess } from "@dnd/harness";

/** How long the health checks take to notice that a node hangs. */
const DETECTION_MS = 2_000;

export interface Balancer extends Disposable {
  url: string;
  /** Gives the node no new connections, once the checks would have noticed. Its open ones stay. */
  reportHang(node: NodeProcess): void;
}

/** Starts a TCP load balancer, which assigns connections in turn. */
export async function startBalancer(nodes: readonly NodeProcess[]): Promise<Balancer> {
  const sockets: Socket[] = [];
  let healthy = nodes;

  const server = createServer({ noDelay: true }, (socket) => {
    const { host, httpPort } = healthy[sockets.length % healthy.length] as NodeProcess;
    sockets.push(socket);
    const backend = connect({ host: host.address, port: httpPort, noDelay: true });
    // An error destroys both sockets, which is all that the client needs to know.
    pipeline(socket, backend, socket, () => backend.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");

  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    reportHang(node) {
      setTimeout(() => (healthy = nodes.filter((each) => each !== node)), DETECTION_MS).unref();
    },
    [Symbol.dispose]() {
      server.close();
      sockets.forEach((socket) => socket.destroy());
    },
  };
}
