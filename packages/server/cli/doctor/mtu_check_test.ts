import { decode } from "@dnd/protocol";
import { expect } from "chai";
import { checkMtu } from "./mtu_check.ts";

/** Checks a link that loses the calls for which `isLost` returns true. */
async function verdictFor(isLost: (sent: number, received: number) => boolean): Promise<string> {
  const { isOk, check, detail } = await checkMtu(async (_name, body) => {
    if (isLost(body.length, decode("EchoRequest", body).responseBytes)) {
      throw new Error("The peer closed the connection");
    }
    return new Uint8Array();
  });
  return isOk ? "ok" : `${check}: ${detail}`;
}

describe("checkMtu()", () => {
  it("names the direction in which large messages vanish", async () => {
    expect(await verdictFor((sent) => sent > 1450)).to.match(/^MTU.*bytes to the node/);
    expect(await verdictFor((_, received) => received > 1450)).to.match(/^MTU.*bytes from the/);
  });

  it("finds a wrong MTU among jumbo frames", async () => {
    expect(await verdictFor((...sizes) => Math.max(...sizes) > 8950)).to.match(/^MTU.*to and from/);
  });

  it("overlooks a single loss", async () => {
    let callCount = 0;
    expect(await verdictFor(() => callCount++ === 0)).to.equal("ok");
  });

  it("does not blame the MTU if small messages are lost too", async () => {
    expect(await verdictFor(() => true))
      .to.match(/^TCP/)
      .and.not.include("MTU");
  });
});
