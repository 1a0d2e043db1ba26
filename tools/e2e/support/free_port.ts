import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";

/** Finds a port for an external program that cannot listen on port 0 and report the result. */
export async function findFreePort(host: string): Promise<number> {
  const server = createServer().listen(0, host);
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
