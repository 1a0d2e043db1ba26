// Checks that large messages reach a node, and come back from it. A link with a wrong MTU passes
// every other check, because their messages fit into one packet.
//
// A congested or lossy link can lose a large message too, but only one with a wrong MTU then
// carries a whole series of small ones promptly.
import { encode, type RpcRequest } from "@dnd/protocol";
import { isRpcError } from "@dnd/replication";
import { type CallNode, CHECK_TIMEOUT_MS, type CheckResult, failed, passed } from "./check.ts";

/** These exceed an Ethernet frame and a jumbo frame. */
const FULL_PACKET_BYTES = 2_000;
const LARGE_MESSAGE_BYTES = 10_000;

/** Each fits into the smallest MTU of IPv4. The time, which is for all, suffices across regions. */
const SMALL_ECHOES = { count: 10, bytes: 400, withinMs: 5_000 };

const MTU_REMEDY =
  "The MTU is probably wrong. Lower it on both machines to what the network between them " +
  'carries, or let ICMP "fragmentation needed" through the firewalls';

/** Sends an `Echo` RPC, and rejects if it gets no response in time. */
type Echo = (request: RpcRequest<"Echo">, timeoutMs: number) => Promise<unknown>;

/** The second size finds a wrong MTU among jumbo frames. A narrow link needs longer for it. */
const PROBES = [
  { bytes: FULL_PACKET_BYTES, timeoutMs: CHECK_TIMEOUT_MS },
  { bytes: LARGE_MESSAGE_BYTES, timeoutMs: 2 * CHECK_TIMEOUT_MS },
];

export async function checkMtu(call: CallNode): Promise<CheckResult> {
  const echo: Echo = (request, timeoutMs) =>
    call("Echo", encode("EchoRequest", request), timeoutMs);

  for (const { bytes, timeoutMs } of PROBES) {
    // One loss can be chance, so a second probe must confirm it.
    const probe = async (request: RpcRequest<"Echo">) => {
      const outcome = await probeMtu(echo, request, timeoutMs);
      return outcome === "vanishes" ? probeMtu(echo, request, timeoutMs) : outcome;
    };
    const outcomes = await Promise.all([
      probe({ padding: new Uint8Array(bytes) }),
      probe({ responseBytes: bytes }),
    ]);

    const lost = ["to", "from"].filter((_, index) => outcomes[index] === "vanishes");
    if (lost.length > 0) {
      const messages = `Messages of ${bytes} bytes ${lost.join(" and ")} the node`;
      return failed("MTU", `${messages} are lost, although small ones arrive. ${MTU_REMEDY}`);
    }
    if (outcomes.includes("inconclusive")) {
      return failed(
        "TCP",
        "Even small RPCs are slow or fail. Check for congestion and packet loss",
      );
    }
  }
  return passed("size", `Messages of ${LARGE_MESSAGE_BYTES} bytes arrive in both directions`);
}

/** Sends a large echo. It `vanishes` if it is lost because of its size, as far as one can tell. */
async function probeMtu(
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
