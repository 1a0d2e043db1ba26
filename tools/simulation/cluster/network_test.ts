import { withTimeout } from "@dnd/async";
import { expect } from "chai";
import { inVirtualTime, sleep } from "../virtual_time.ts";
import { MBIT } from "./links.ts";
import { type Endpoint, SimulatedNetwork } from "./network.ts";

const MB = 1_000_000;

function endpoint(id: string): Endpoint {
  return { id, isUp: true, replicator: { handleRpc: async () => new Uint8Array() } };
}

describe("SimulatedNetwork", () => {
  const [near, far] = [endpoint("near"), endpoint("far")];
  let network: SimulatedNetwork;
  let transports: Map<Endpoint, ReturnType<SimulatedNetwork["createTransport"]>>;

  beforeEach(() => {
    network = new SimulatedNetwork((id) => (id === near.id ? near : far));
    network.maxLatencyMs = 0;
    transports = new Map(
      [near, far].map((node) => [node, network.createTransport(node.id, () => {})]),
    );
  });

  /** Resolves to the duration of a call, which is infinite if the call times out. */
  async function time(
    bytes: number,
    { from = near, timeoutMs = 60_000, onProgress = () => {} } = {},
  ): Promise<number> {
    const startedAt = Date.now();
    const peer = { id: (from === near ? far : near).id, address: "", isAlive: true };
    const request = { name: "Repair", body: new Uint8Array(bytes), onProgress } as const;
    const send = async (signal: AbortSignal) =>
      transports.get(from)?.(peer, { ...request, signal });
    return withTimeout(send, { timeoutMs }).then(
      () => Date.now() - startedAt,
      () => Infinity,
    );
  }

  it("delays both directions of a link", () =>
    inVirtualTime(1, async () => {
      network.links.shape(far, { delayMs: 30 });
      expect(await time(MB)).to.be.closeTo(60, 2);
    }));

  it("shares the bandwidth of each direction equally", () =>
    inVirtualTime(1, async () => {
      network.links.shape(far, { bandwidth: 8 * MBIT, uploadBandwidth: 16 * MBIT });
      const durations = await Promise.all([time(MB), time(3 * MB), time(2 * MB, { from: far })]);
      expect(durations.map((ms) => Math.round(ms / 100) / 10)).to.deep.equal([2, 4, 1]);
    }));

  it("counts what an aborted transfer has carried, and frees its share", () =>
    inVirtualTime(1, async () => {
      network.links.shape(far, { bandwidth: 8 * MBIT });
      const [duration] = await Promise.all([time(2 * MB), time(9 * MB, { timeoutMs: 1_000 })]);
      expect(duration).to.be.closeTo(2_500, 50);
      expect(network.links.traffic(far).receivedBytes).to.be.closeTo(2.5 * MB, 0.05 * MB);
    }));

  it("reports progress only while bytes move", () =>
    inVirtualTime(1, async () => {
      const startedAt = Date.now();
      let lastProgressMs = 0;
      network.links.shape(far, { bandwidth: MBIT });
      const call = time(MB, { onProgress: () => void (lastProgressMs = Date.now() - startedAt) });
      await sleep(3_000);
      network.dropConnections(far);

      expect(await call).to.equal(Infinity);
      expect(lastProgressMs).to.be.closeTo(3_000, 1_000);
    }));

  it("turns the loss of packets into a lower rate", () =>
    inVirtualTime(1, async () => {
      network.links.shape(far, { delayMs: 30, packetLossRate: 0.01 });
      expect(await time(MB)).to.be.within(3_000, 5_000);
    }));

  it("drops only the messages above the size limit", () =>
    inVirtualTime(1, async () => {
      network.links.shape(far, { maxMessageBytes: 1_450 });
      expect(await time(1_451)).to.equal(Infinity);
      expect(await time(1_450)).to.be.below(10);
    }));

  it("repeats a call on a dead connection, and replaces its pool", () =>
    inVirtualTime(1, async () => {
      await Promise.all([time(1), time(1), time(1)]);
      network.dropConnections(far);
      expect(await time(1)).to.be.closeTo(1_000, 10);
      expect(await time(1)).to.be.below(10);
    }));
});
