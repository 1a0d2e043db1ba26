// Writes without a tag that a node has delayed, while their client has gone on through another.
import type { ConsistencyLevel } from "@dnd/api";
import { ClientRequest, type WriteAck, type WriteOperation } from "@dnd/replication";
import type { SimulatedCluster } from "../cluster/cluster.ts";
import type { SimulatedNode } from "../cluster/node.ts";
import { PausableNode } from "../cluster/pausable_node.ts";
import { invariant } from "../invariant_violation.ts";
import { SECOND_MS, sleep } from "../virtual_time.ts";
import { assertFails } from "./assertions.ts";
import { ADD_ONE, assertEqual, assertValue, putOf } from "./copies.ts";
import { KEY, rankNodes } from "./fixtures.ts";
import type { Nodes, Scenario } from "./scenario.ts";

const PAUSE_MS = SECOND_MS;

/** Longer than a node takes to drain its sockets, and the replicas take to converge. */
const SETTLE_MS = 6 * SECOND_MS;

const CLIENT = { hasBackpressure: true, hasLeft: () => false };

interface SendOptions {
  /** Default: `quorum`. */
  w?: ConsistencyLevel;
  /** When the node read the request, which has since waited behind others. Default: now. */
  receivedAt?: number;
}

/** The first replica of {@linkcode KEY}, whose value is 0, can be paused. */
interface Setup {
  cluster: SimulatedCluster;
  /** Ranked for the key. */
  nodes: Nodes;
  /** Sends a network client's write to the first replica. */
  sendLate: (write: WriteOperation, options?: SendOptions) => Promise<WriteAck>;
  /** Pauses the first replica, and meanwhile sends a write to the second. */
  pauseAround: (write?: WriteOperation, options?: SendOptions) => Promise<void>;
}

function send(
  { replicator }: SimulatedNode,
  write: WriteOperation,
  { w = "quorum", receivedAt }: SendOptions = {},
): Promise<WriteAck> {
  const request = new ClientRequest({ client: CLIENT, receivedAt });
  return replicator.coordinator.execute(write, { w, request }) as Promise<WriteAck>;
}

function withPauses(id: string, title: string, script: (setup: Setup) => Promise<void>): Scenario {
  return {
    id,
    title,
    size: 5,
    replicationFactor: 3,
    async run(cluster) {
      const nodes = rankNodes(cluster, KEY);
      const [first, second] = nodes;
      using pausable = new PausableNode(cluster, first);
      await pausable.restart();
      await send(second, putOf(0));
      await sleep(SETTLE_MS);

      await script({
        cluster,
        nodes,
        sendLate: (write, options) => pausable.run(() => send(first, write, options)),
        async pauseAround(write, options) {
          const sent = sleep(PAUSE_MS / 4).then(() => write && send(second, write, options));
          await Promise.all([pausable.pause(PAUSE_MS), sent]);
        },
      });
    },
  };
}

/** Checks that a write is refused, and that the key has this value once the replicas agree. */
async function assertRefused(write: Promise<unknown>, node: SimulatedNode, value: number) {
  await assertFails(write, "not-ready");
  await sleep(SETTLE_MS);
  await assertValue(node, value);
}

function patchOf(document: object): WriteOperation {
  // Without a document to return, the patches of a round edit one draft that is never encoded.
  const selectDocument = () => undefined;
  return { op: "patch", key: KEY, value: Buffer.from(JSON.stringify(document)), selectDocument };
}

export const OVERDUE_WRITE_SCENARIOS: readonly Scenario[] = [
  withPauses(
    "backlog-after-pause",
    "refuses the writes that a paused node finds in its sockets, if their key has changed",
    async ({ cluster, nodes: [first, second], sendLate, pauseAround }) => {
      // The paused replica must not learn of the newer write before it gets to the older one.
      cluster.network.serviceDelayMs = ({ to }) => (to === first.id ? 3 * SECOND_MS : 0);
      let value = 0;
      for (const w of ["prefer-quorum", "quorum"] as const) {
        for (const older of [putOf(-1), ADD_ONE]) {
          await pauseAround(putOf(++value));
          await assertRefused(sendLate(older, { w }), second, value);
          await pauseAround(ADD_ONE);
          await assertRefused(sendLate(older, { w }), second, ++value);
        }
      }
    },
  ),
  withPauses(
    "pause-during-write",
    "lets no write undo a newer one, at whichever step its node is paused",
    async ({ nodes: [, second], sendLate, pauseAround }) => {
      let value = 0;
      for (const older of [putOf(-1), { ...putOf(-1), ifMatch: "*" }]) {
        for (let delayMs = 0; delayMs <= 80; delayMs += 20) {
          const sent = Promise.allSettled([sendLate(older)]);
          await sleep(delayMs);
          await pauseAround({ ...older, ...putOf(++value) });
          await sent;
          await sleep(SETTLE_MS);
          await assertValue(second, value);
        }
      }
    },
  ),
  withPauses(
    "pause-during-first-phase",
    "does not judge a write by the responses that were sent before a pause",
    async ({ cluster: { network }, nodes: [first, second], sendLate, pauseAround }) => {
      network.responseDelayMs = ({ from, name }) => (from === first.id && name === "Read" ? 50 : 0);
      const refused = assertRefused(sendLate(putOf(-1)), second, 1);
      await Promise.all([refused, sleep(40).then(() => pauseAround(ADD_ONE))]);
    },
  ),
  withPauses(
    "patch-after-pause",
    "keeps a refused patch out of the document that the next patch of its round edits",
    async ({ nodes: [, second], sendLate, pauseAround }) => {
      await send(second, patchOf({ owner: "nobody" }));
      await sleep(SECOND_MS);
      const receivedAt = performance.now();
      await pauseAround(patchOf({ owner: "newer" }));
      await sleep(SETTLE_MS);

      await Promise.all([
        sendLate(patchOf({ count: 1 })),
        sendLate(patchOf({ count: 2 })),
        assertFails(sendLate(patchOf({ owner: "older" }), { receivedAt }), "not-ready"),
        sendLate(patchOf({ count: 3 })),
      ]);
      const { coordinator } = second.replicator;
      const entry = await coordinator.execute({ op: "get", key: KEY }, { r: "quorum" });
      const document: unknown = JSON.parse(Buffer.from(entry?.value ?? []).toString());
      assertEqual("The document", document, { owner: "newer", count: 3 });
    },
  ),
  withPauses(
    "harmless-writes-after-pause",
    "refuses no overdue write that undoes nothing",
    async ({ nodes: [, second], sendLate, pauseAround }) => {
      const receivedAt = performance.now();
      await pauseAround();
      for (const write of [putOf(1), putOf(2), ADD_ONE, ADD_ONE, putOf(5), ADD_ONE]) {
        await sendLate(write, { receivedAt });
      }
      await assertValue(second, 6);

      await sleep(SETTLE_MS);
      await pauseAround(putOf(7));
      await assertFails(sendLate(putOf(-1, { ifNoneMatch: "*" })), "precondition-failed");
    },
  ),
  withPauses(
    "fresh-write-after-pause",
    "accepts fresh writes after a pause, and lets no overdue write on their node undo them",
    async ({ nodes: [first, second], sendLate, pauseAround }) => {
      const receivedAt = performance.now();
      await pauseAround(putOf(1));
      // A caller in the process has been paused with the node, so it cannot have gone on.
      await first.replicator.coordinator.execute(putOf(2), { w: "quorum" });

      await sleep(SETTLE_MS);
      await sendLate(putOf(3));
      await assertRefused(sendLate(putOf(-1), { receivedAt }), second, 3);
      await sendLate(putOf(4), { receivedAt: performance.now() - 200 });
      await assertRefused(sendLate(putOf(-1), { receivedAt }), second, 4);
    },
  ),
  withPauses(
    "repeated-pauses",
    "judges a write by the first pause that it may have sat through",
    async ({ nodes: [, second], sendLate, pauseAround }) => {
      await pauseAround(putOf(1));
      // The second pause takes the rest of the time that the node has to drain its sockets.
      await sleep(4_500);
      await pauseAround();
      await assertRefused(sendLate(putOf(-1)), second, 1);

      const receivedAt = performance.now();
      await pauseAround(putOf(2));
      await sleep(SETTLE_MS);
      await pauseAround();
      await assertRefused(sendLate(putOf(-1), { receivedAt }), second, 2);
    },
  ),
  withPauses(
    "write-across-split",
    "refuses the writes that a network split has held up, if their key has changed",
    async ({ cluster, nodes: [first, second], sendLate }) => {
      const receivedAt = performance.now();
      const heal = cluster.network.hold(({ from, to }) => from === first.id || to === first.id);
      const stuck = sendLate(putOf(-1));
      const healed = sleep(300)
        .then(() => send(second, putOf(1)))
        .then(() => sleep(600))
        .then(heal);
      await Promise.all([assertRefused(stuck, second, 1), healed]);

      await assertRefused(sendLate(putOf(-2), { receivedAt, w: "prefer-quorum" }), second, 1);
      await assertRefused(sendLate(ADD_ONE, { receivedAt }), second, 1);
    },
  ),
  withPauses(
    "write-with-slow-first-phase",
    "refuses a write whose first phase was slow, although the replicas were never silent",
    async ({ cluster, nodes: [first, second], sendLate }) => {
      const release = cluster.network.hold(
        ({ from, name }) => from === first.id && name === "Read",
      );
      const stuck = sendLate(putOf(-1));
      await sleep(300);
      await send(second, putOf(1));
      // Keep the peers responding to other requests.
      for (let count = 0; count < 6; count++) {
        await Promise.all([send(first, putOf(1), { w: "one" }), sleep(100)]);
      }
      release();

      await assertRefused(stuck, second, 1);
    },
  ),
  withPauses(
    "write-behind-stalled-disk",
    "refuses a write that has waited for a stalled disk, if its key has changed",
    async ({ nodes: [first, second], sendLate }) => {
      const receivedAt = performance.now();
      first.disk.extraLatencyMs = 6 * SECOND_MS;
      await sleep(300);
      await send(second, putOf(1));
      await sleep(4 * SECOND_MS);
      first.disk.extraLatencyMs = 0;

      invariant(first.map.writer.isStalled, "The disk has not stalled");
      await assertRefused(sendLate(putOf(-1), { receivedAt }), second, 1);
      invariant(!first.map.writer.isStalled, "The disk has not recovered");
      await assertRefused(sendLate(putOf(-1), { receivedAt }), second, 1);
      await sendLate(ADD_ONE, { receivedAt });
    },
  ),
  withPauses(
    "queued-write-on-busy-key",
    "refuses no write for having waited in a queue, although all nodes write its key",
    async ({ nodes }) => {
      const receivedAt = performance.now();
      await Promise.all(
        nodes.map(async (node, index) => {
          while (performance.now() < receivedAt + 2 * SECOND_MS) {
            await send(node, putOf(index), { receivedAt });
          }
        }),
      );
    },
  ),
];
