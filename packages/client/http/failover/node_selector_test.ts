import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { sleep } from "@dnd/async";
import { expect } from "chai";
import { ScriptedNode } from "../../_test_utils.ts";
import { type Client, createClient } from "../../create_client.ts";
import {
  connectTo,
  crash,
  FakeCluster,
  type Fault,
  hang,
  settle,
  useVirtualTime,
} from "./_test_utils.ts";

/** Serves calls, and answers the readiness check as told. */
function readiness(ready: boolean): Fault {
  const { buffer } = new TextEncoder().encode(JSON.stringify({ ready }));
  return (serve, { path }) =>
    path === "/health/ready"
      ? { ...serve(), status: ready ? 200 : 503, arrayBuffer: () => Promise.resolve(buffer) }
      : serve();
}

describe("The node after ready()", () => {
  const ready = readiness(true);
  const unready = readiness(false);
  let cluster: FakeCluster;
  let client: Client;

  afterEach(() => client.close());
  const time = useVirtualTime();
  const run = <T>(call: Promise<T>) => settle(time.clock, call);

  beforeEach(() => {
    cluster = new FakeCluster();
    client = connectTo(cluster);
  });

  function setFaults(faults: Record<string, Fault> = {}): void {
    cluster.faults = { a: ready, b: ready, c: ready, ...faults };
  }

  async function hostsOfRead(): Promise<string> {
    cluster.requests = [];
    await run(client.get("k"));
    return cluster.hosts;
  }

  async function leaveHome(): Promise<void> {
    setFaults({ a: crash });
    await run(client.get("k"));
    setFaults();
  }

  it("answers no administrative call in place of a first node that is busy", async () => {
    setFaults({ a: (serve, request) => sleep(500).then(() => unready(serve, request)) });
    await run(client.ready());

    expect(await run(client.readiness())).to.include({ ready: false });
  });

  for (const [name, fault] of Object.entries({ down: crash, silent: hang, unready })) {
    it(`is a ready one while the home is ${name}, and the home later`, async () => {
      setFaults({ a: fault, b: unready });
      // If each of these calls moved the client on, it would end up where it started.
      await run(Promise.all([client.ready(), client.ready(), client.ready()]));
      expect(await hostsOfRead()).to.equal("c");

      setFaults();
      await time.clock.tickAsync(5_000);
      expect(await hostsOfRead()).to.equal("a");
    });
  }

  it("is the home if that becomes ready first", async () => {
    setFaults({ a: unready, b: hang, c: unready });
    const waiting = client.ready({ timeoutMs: 60_000 });
    await time.clock.tickAsync(300);
    setFaults({ b: hang, c: unready });

    await run(waiting);

    expect(performance.now()).to.be.below(2_300);
    expect(await hostsOfRead()).to.equal("a");
  });

  it("is a home that the client has left, if no other node is ready", async () => {
    await leaveHome();
    setFaults({ b: unready, c: unready });

    await run(client.ready());

    expect(await hostsOfRead()).to.equal("a");
  });

  it("is another one for longer if the home has relapsed", async () => {
    await leaveHome();
    await time.clock.tickAsync(5_000);
    setFaults({ a: unready });
    await run(client.ready());
    setFaults();

    await time.clock.tickAsync(5_000);
    expect(await hostsOfRead()).to.equal("b");
    await time.clock.tickAsync(5_000);
    expect(await hostsOfRead()).to.equal("a");
  });

  it("is found by concurrent calls without waiting for a silent node", async () => {
    setFaults({ a: unready, c: hang });

    const readyAt = Promise.all([client.ready(), client.ready()]).then(() => performance.now());

    expect(await run(readyAt)).to.be.below(100);
  });
});

describe("The header Dnd-Client", () => {
  it("is omitted with inOrder, so that a proxy keeps successive commands on one node", async () => {
    const node = await ScriptedNode.start();
    node.respond(({ headers }, response) => response.end(headers["dnd-client"]));
    await using command = createClient({ urls: [node.url], inOrder: true });
    await using application = createClient({ urls: [node.url] });

    const ids = await Promise.all([command.metrics(), application.metrics()]).finally(() =>
      node.stop(),
    );

    expect(ids.map(Boolean)).to.deep.equal([false, true]);
  });
});

describe("Clients whose home is silent", () => {
  it("let the process exit without being closed @slow", async () => {
    const [home, other] = [await ScriptedNode.start(), await ScriptedNode.start()];
    home.hang();
    const script = `
      import { createClient } from "${import.meta.resolve("../../mod.ts")}";
      const urls = ["${home.url}", "${other.url}"];
      for (let count = 0; count < 3; count++) {
        await createClient({ urls, inOrder: true, timeoutMs: 3000 }).get("k");
      }
      // Stay until the first check of the home has begun.
      await new Promise((resolve) => setTimeout(resolve, 2200));`;

    const args = ["--input-type=module", "--eval", script];
    await promisify(execFile)(process.execPath, args, { timeout: 45_000 }).finally(() =>
      Promise.all([home.stop(), other.stop()]),
    );

    expect(home.backgroundPaths).to.include("/health/ready?quorum=true");
  });
});
