// Tells a link with a wrong MTU from one that is congested, lossy or down. All of them can lose a
// large message, but only the first then carries a whole series of small ones promptly.
import type { RpcRequest } from "@dnd/protocol";
import { isRpcError } from "../rpc/transport.ts";

/** Exceeds an Ethernet frame. */
export const FULL_PACKET_BYTES = 2_000;

/** Exceeds a jumbo frame, so a message of this size fills a packet on any network. */
export const LARGE_MESSAGE_BYTES = 10_000;

export const MTU_REMEDY: string =
  "The MTU is probably wrong. Lower it on both machines to what the network between them " +
  'carries, or let ICMP "fragmentation needed" through the firewalls';

/** Each fits into the smallest MTU of IPv4. The time, which is for all, suffices across regions. */
const SMALL_ECHOES = { count: 10, bytes: 400, withinMs: 5_000 };

/** Sends an `Echo` RPC, and rejects if it gets no response in time. */
export type Echo = (request: RpcRequest<"Echo">, timeoutMs: number) => Promise<unknown>;

/** Sends a large echo. It `vanishes` if it is lost because of its size, as far as one can tell. */
export async function probeMtu(
  echo: Echo,
  request: RpcRequest<"Echo">,
  timeoutMs: number,
): Promise<"arrives" | "vanishes" | "inconclusive"> {
  try {
    await echo(request, timeoutMs);
    return "arrives";
  } catch (error) {
    // A loss need not end in a timeout. The peer hears nothing of a lost request, and may close the
    // connection as idle first.
    return !isRpcError(error) && (await carriesSmallEchoes(echo)) ? "vanishes" : "inconclusive";
  }
}

async function carriesSmallEchoes(echo: Echo): Promise<boolean> {
  const { count, bytes, withinMs } = SMALL_ECHOES;
  const deadline = performance.now() + withinMs;

  try {
    for (let sent = 0; sent < count && performance.now() < deadline; sent++) {
      await echo({ padding: new Uint8Array(bytes), responseBytes: bytes }, withinMs);
    }
    return performance.now() < deadline;
  } catch {
    // The link has another fault, which the RPCs that need it will report.
    return false;
  }
}
