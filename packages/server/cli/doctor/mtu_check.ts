// Checks that large messages reach a node, and come back from it. A link with a wrong MTU passes
// every other check, because their messages fit into one packet.
import { encode, type RpcRequest } from "@dnd/protocol";
import {
  type Echo,
  FULL_PACKET_BYTES,
  LARGE_MESSAGE_BYTES,
  MTU_REMEDY,
  probeMtu,
} from "@dnd/replication";
import { type CallNode, CHECK_TIMEOUT_MS, type CheckResult, failed, passed } from "./check.ts";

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
