import { expect } from "chai";
import type { ServerResponse } from "node:http";
import { fetchIgnoringSignal, ScriptedNode } from "../../_test_utils.ts";
import { createFetchClient } from "../runtime/http_client.ts";
import { Transport } from "../transport.ts";
import { watchChanges } from "./watch.ts";

/** Sets the reconnection delay to one millisecond. */
const FAST_RETRY = "retry: 1\n\n";

/** Promises a pulse every 20 ms, so that a connection without one is dead after 100 ms. */
const FAST_PULSE = "pulse: 20\n\n";

/** Formats a delete event that uses the key as its id. */
function deleteEvent(key: string): string {
  return `event: delete\nid: ${key}\ndata: ${JSON.stringify({ key, etag: '"1"' })}\n\n`;
}

/** Makes a node open an event stream for each request, and lets `respond` write the events. */
function serveEvents(
  node: ScriptedNode,
  respond: (response: ServerResponse, lastEventId: string | undefined) => void,
): void {
  node.respond((request, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    respond(response, request.headers["last-event-id"] as string | undefined);
  });
}

/** Makes a node answer lists and initial watches, of no keys, with or without a majority. */
function serveInitial(node: ScriptedNode, mark: { list: boolean; watch: boolean }): void {
  node.respond((request, response) => {
    if (request.url?.startsWith("/watch") !== true) {
      const page = { items: [], prefixes: [], degraded: mark.list || undefined };
      response.writeHead(200, { "dnd-degraded": String(mark.list) }).end(JSON.stringify(page));
      return;
    }
    response.writeHead(200, { "content-type": "text/event-stream" });
    if (request.headers["last-event-id"] === "unsynced") {
      response.write('event: reset\nid: unsynced\ndata: {"reason":"unknown id"}\n\n');
    }
    const data = JSON.stringify({ degraded: mark.watch || undefined });
    response.write(`id: unsynced\n\nevent: synced\nid: ${node.url}\ndata: ${data}\n\n`);
  });
}

async function take<T>(changes: AsyncIterable<T>, count: number): Promise<T[]> {
  const taken: T[] = [];
  for await (const change of changes) {
    taken.push(change);
    if (taken.length === count) {
      break;
    }
  }

  return taken;
}

describe("watchChanges()", () => {
  let first: ScriptedNode;
  let second: ScriptedNode;
  let transport: Transport;

  beforeEach(async () => {
    first = await ScriptedNode.start();
    second = await ScriptedNode.start();
    const urls = [first.url, second.url];
    transport = new Transport({
      urls,
      timeoutMs: 10_000,
      http: createFetchClient(fetchIgnoringSignal),
    });
  });

  afterEach(async () => {
    transport.close();
    await Promise.all([first.stop(), second.stop()]);
  });

  it("takes the initial keys from a node that has a majority", async () => {
    serveInitial(first, { list: true, watch: true });
    serveInitial(second, { list: false, watch: false });

    const [reset, synced] = await take(watchChanges(transport, { initial: true }), 2);

    expect(reset).to.include({ type: "reset" });
    expect(synced).to.deep.equal({ type: "synced", id: second.url });
  });

  it("settles for degraded initial keys if no node has a majority", async () => {
    serveInitial(first, { list: true, watch: true });
    serveInitial(second, { list: true, watch: true });

    const [synced] = await take(watchChanges(transport, { initial: true }), 1);

    expect(synced).to.deep.equal({ type: "synced", id: first.url, degraded: true });
  });

  it("settles for degraded initial keys if a second attempt does no better", async () => {
    serveInitial(first, { list: false, watch: true });

    const [, synced] = await take(watchChanges(transport, { initial: true }), 2);

    expect(synced).to.include({ type: "synced", degraded: true });
  });

  it("keeps reconnecting while only proxies answer", async () => {
    second.respond((_, response) => response.writeHead(404).end("404 page not found"));
    first.respond((_, response) => {
      const count = first.requests.length;
      if (count > 1 && count < 6) {
        response.writeHead(404).end("404 page not found");
      } else {
        response.end(FAST_RETRY + deleteEvent(`k${count}`));
      }
    });

    expect(await take(watchChanges(transport, {}), 2)).to.have.length(2);
  });

  it("resumes after the last event on the same node when the stream ends", async () => {
    const receivedIds: (string | undefined)[] = [];
    serveEvents(first, (response, lastEventId) => {
      receivedIds.push(lastEventId);
      response.write(": a comment\r\nretry: 1\r\n\r\n");
      response.end(deleteEvent(`k${receivedIds.length}`));
    });

    const changes = await take(watchChanges(transport, {}), 3);

    expect(changes.map(({ id }) => id)).to.deep.equal(["k1", "k2", "k3"]);
    expect(receivedIds).to.deep.equal([undefined, "k1", "k2"]);
    expect(second.requests).to.deep.equal([]);
  });

  it("resumes after the id of a heartbeat, which has no data", async () => {
    serveEvents(first, (response, lastEventId) => {
      response.end(
        lastEventId === undefined ? `id: beat\n${FAST_RETRY}` : deleteEvent(lastEventId),
      );
    });

    const [change] = await take(watchChanges(transport, {}), 1);

    expect(change).to.include({ type: "delete", key: "beat" });
  });

  it("fails over when a stream goes idle, and forwards the new node's reset", async () => {
    serveEvents(first, (response) => {
      response.write(FAST_RETRY + FAST_PULSE + deleteEvent("a"));
      first.hang();
    });
    serveEvents(second, (response, lastEventId) => {
      response.write(`event: reset\nid: b\ndata: {"reason":"unknown id ${lastEventId}"}\n\n`);
    });

    const [, reset] = await take(watchChanges(transport, {}), 2);

    expect(reset).to.deep.equal({ type: "reset", id: "b", reason: "unknown id a" });
  });

  it("ends a connection without pulses, and waits longer until a slow event gets through", async () => {
    let connectionCount = 0;
    for (const node of [first, second]) {
      serveEvents(node, (response) => {
        response.write(`id: start\n${FAST_PULSE}`);
        connectionCount++;
        if (connectionCount >= 10) {
          response.write(deleteEvent("never got through"));
        } else if (connectionCount > 1) {
          setTimeout(() => response.write(deleteEvent("slow")), 300);
        }
      });
    }

    const [change] = await take(watchChanges(transport, {}), 1);

    expect(change).to.include({ key: "slow" });
  });

  it("emits its own reset when it reconnects without an event id", async () => {
    serveEvents(first, (response) => {
      const isReconnection = first.requests.length > 1;
      response.end(isReconnection ? FAST_RETRY + deleteEvent("a") : FAST_RETRY);
    });

    const changes = await take(watchChanges(transport, {}), 2);

    expect(changes.map(({ type }) => type)).to.deep.equal(["reset", "delete"]);
  });
});
