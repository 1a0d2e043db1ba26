import { expect } from "chai";
import { MAX_WATCHERS } from "../../../services/watch/change_log.ts";
import { useNode } from "../../_test_utils.ts";

/** The fields of one server-sent event. */
interface ServerSentEvent {
  event?: string;
  id?: string;
  data?: string;
  retry?: string;
}

type EventStream = AsyncGenerator<ServerSentEvent, void>;

describe("GET /watch", () => {
  const api = useNode();

  /** Reads from the socket only on demand, so that a test can simulate a slow client. */
  async function* watch(query: string, headers: Record<string, string> = {}): EventStream {
    const { body } = await fetch(`http://${api.address}/watch?${query}`, { headers });

    let incomplete = "";
    for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const blocks = (incomplete + chunk).split("\n\n");
      incomplete = blocks.pop() ?? "";
      yield* blocks.map(parseEvent);
    }
  }

  /** Returns a stream that is connected and positioned after the preamble. */
  async function startWatch(query: string): Promise<EventStream> {
    const events = watch(query);
    await events.next();
    return events;
  }

  it("starts with a reconnection delay and an id to resume from", async () => {
    const events = watch("");
    const preamble = await nextEvent(events);
    await events.return();

    expect(preamble.retry).to.equal("1000");
    expect(preamble).to.have.property("id");
  });

  it("gives an EventSource its first id with data, without which some ignore it", async () => {
    const headers = { accept: "text/event-stream" };
    const events = watch("prefix=early/", headers);
    const { id = "", ...first } = await nextEvent(events);
    await events.return();
    await api.node.put("early/1", 1);

    const resumed = watch("prefix=early/", { ...headers, "last-event-id": id });
    await resumed.next();
    const put = await nextEvent(resumed);
    await resumed.return();

    expect(first).to.include({ event: "heartbeat", data: "{}" });
    expect(parseData(put)).to.include({ key: "early/1" });
  });

  it("tells proxies not to buffer or compress the stream", async () => {
    const { headers, body } = await fetch(`http://${api.address}/watch`);
    await body?.cancel();

    expect(headers.get("x-accel-buffering")).to.equal("no");
    expect(headers.get("cache-control")).to.include("no-transform");
  });

  it("reports a put under the prefix, with its version and value", async () => {
    const events = await startWatch("prefix=users/&values=true");

    await api.node.put("orders/1", 0);
    const { version } = await api.node.put("users/1", { n: 1 });
    const put = await nextEvent(events);
    await events.return();

    expect(put.event).to.equal("put");
    expect(parseData(put)).to.deep.include({
      key: "users/1",
      etag: `"${version}"`,
      encoding: "json",
      value: { n: 1 },
    });
  });

  it("embeds JSON on one line, with its numbers as they are stored", async () => {
    const events = await startWatch("prefix=prices/&values=true");

    await api.node.put("prices/1", "[\n  1.10\n]\n", { contentType: "application/json" });
    const put = await nextEvent(events);
    await events.return();

    expect(put.data).to.include('"encoding":"json","value":[1.10]}');
  });

  it("reports an expiry", async () => {
    const events = await startWatch("prefix=sessions/&values=true");

    await api.node.put("sessions/1", 1, { ttlMs: 50 });
    const first = await nextEvent(events);
    // There is no put event if the key expired before it was persisted.
    const last = first.event === "put" ? await nextEvent(events) : first;
    await events.return();

    expect(parseData(first).key).to.equal("sessions/1");
    expect(last.event).to.equal("expire");
  });

  it("resumes from Last-Event-ID during writes, without gaps or duplicates", async () => {
    const eventsPerConnection = 300;
    const keys = Array.from({ length: 800 }, (_, index) => `resume/${index}`);
    async function putAll(someKeys: string[]): Promise<void> {
      for (const key of someKeys) {
        await api.node.put(key, 1);
      }
    }

    let lastEventId = (await api.node.list({ watch: true })).watchCursor ?? "";
    await putAll(keys.slice(0, 400));
    const concurrentWrites = putAll(keys.slice(400));

    const receivedKeys: string[] = [];
    while (receivedKeys.length < keys.length) {
      for await (const event of watch("prefix=resume/", { "Last-Event-ID": lastEventId })) {
        lastEventId = event.id ?? lastEventId;
        if (event.data === undefined) {
          continue;
        }

        receivedKeys.push(parseData(event).key);
        if (
          receivedKeys.length % eventsPerConnection === 0 ||
          receivedKeys.length === keys.length
        ) {
          break;
        }
      }
    }
    await concurrentWrites;

    expect(receivedKeys).to.deep.equal(keys);
  });

  it("resets a slow client instead of buffering events for it", async () => {
    const events = await startWatch("values=true");

    // Large values fill the socket buffers. The deletes then overflow the node's change log.
    for (let i = 0; i < 100; i++) {
      await api.node.put("large", "x".repeat(200_000));
    }
    for (let i = 0; i < 11; i++) {
      await api.node.batch(Array.from({ length: 1000 }, () => ({ op: "delete", key: "small" })));
    }

    let eventsBeforeReset = 0;
    for await (const { event } of events) {
      if (event === "reset") {
        break;
      }
      eventsBeforeReset++;
    }
    expect(eventsBeforeReset).to.be.lessThan(1000);
  });

  it("rejects an empty key", async () => {
    const response = await api.request("GET /watch?key=");

    expect(response).to.include({ status: 400, code: "invalid-argument" });
  });
});

describe("GET /watch at the limit of watchers", () => {
  const api = useNode();

  it("asks an EventSource to reconnect, and refuses other clients", async () => {
    // An unknown id makes each watcher start with a reset, which shows that it has been counted.
    const watchers = Array.from({ length: MAX_WATCHERS }, () => api.node.watch({ after: "old" }));
    await Promise.all(watchers.map((watcher) => watcher.next()));
    const url = `http://${api.address}/watch`;

    const refusal = await fetch(url);
    await refusal.body?.cancel();
    const response = await fetch(url, { headers: { accept: "text/event-stream" } });
    await Promise.all(watchers.map((watcher) => watcher.return()));

    expect(refusal.status).to.equal(429);
    expect(response.status).to.equal(200);
    expect(response.headers.get("content-type")).to.equal("text/event-stream");
    expect(parseEvent(await response.text())).to.include({ retry: "10000" });
  });
});

function parseEvent(block: string): ServerSentEvent {
  const fields = block.split("\n").map((line) => line.split(/: (.*)/s, 2));
  return Object.fromEntries(fields) as ServerSentEvent;
}

function parseData({ data = "" }: ServerSentEvent): { key: string } {
  return JSON.parse(data) as { key: string };
}

async function nextEvent(events: EventStream): Promise<ServerSentEvent> {
  const result = await events.next();
  if (result.done === true) {
    throw new Error("The event stream ended unexpectedly");
  }
  return result.value;
}
