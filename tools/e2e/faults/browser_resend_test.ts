// Chromium sends a request again if a reused connection closes before the response. A proxy closes
// one after the node has applied a write, and the test writes the key before the resend arrives.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer, request as forward, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import type { Client } from "@dnd/client";
import { expect } from "chai";
import { build } from "esbuild";
import type { Browser, Page } from "playwright-core";
import { launchBrowser } from "../support/browser.ts";
import { useNodeProcesses } from "../support/fixtures.ts";

/** The client in the page. */
declare const dnd: Client;

const SCRIPT = `import { createClient } from "@dnd/client";
  globalThis.dnd = createClient({ urls: [location.origin], timeoutMs: 90_000 });`;

/** Concurrent updates of a key share a round. */
const CONCURRENCY = 50;

function createUuidV7(): string {
  const time = Date.now().toString(16).padStart(12, "0");
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}

describe("A client in Chromium", function () {
  const node = useNodeProcesses(this).define("node");
  let browser: Browser | undefined;
  let page: Page;
  let proxy: Server | undefined;
  /** Runs after the next write has been applied, whose response is then lost. */
  let beforeResend: (() => Promise<unknown>) | undefined;
  /** While that runs, the client's own repeats wait. */
  let interruption: Promise<unknown> | undefined;
  let writeUrls: string[];

  before(async function () {
    browser = await launchBrowser(this);
    await node.start();
    proxy = createServer((request, response) => {
      const { method, headers, url = "" } = request;
      if (url === "/") {
        response.setHeader("content-type", "text/html").end();
        return;
      }

      const isWrite = method !== "GET" && method !== "HEAD";
      writeUrls.push(...(isWrite ? [url] : []));
      if (isWrite && interruption !== undefined) {
        void interruption.then(() => request.socket.destroy());
        return;
      }
      const interrupt = isWrite ? beforeResend : undefined;
      if (interrupt !== undefined) {
        beforeResend = undefined;
        interruption = once(response, "close");
      }
      const upstream = forward(node.url + url, { method, headers }, (answer) => {
        if (interrupt === undefined) {
          answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
          return;
        }
        answer.resume();
        void interrupt().finally(() => {
          interruption = undefined;
          request.socket.destroy();
        });
      });
      request.pipe(upstream.on("error", () => request.socket.destroy()));
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");

    writeUrls = [];
    page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}/`);
    const stdin = { contents: SCRIPT, resolveDir: import.meta.dirname };
    const { outputFiles } = await build({ stdin, bundle: true, write: false });
    await page.addScriptTag({ content: outputFiles[0]?.text ?? "" });
  });
  beforeEach(async () => {
    await page.evaluate(() => dnd.get("open a connection"));
    writeUrls = [];
  });
  after(async () => {
    await browser?.close();
    proxy?.closeAllConnections();
    proxy?.close();
  });

  /** The client's own repeats have another URL, because they carry their number. */
  function expectResend(): void {
    expect(writeUrls.filter((url) => url === writeUrls[0])).to.have.length(2);
  }

  /** Increments a key without the client, which would acknowledge most of the receipts. */
  async function leaveReceipts(key: string, count: number): Promise<void> {
    const increment = async () => {
      const response = await fetch(`${node.url}/batch`, {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ ops: [{ op: "increment", key, idempotencyKey: createUuidV7() }] }),
      });
      expect(response.status, await response.text()).to.equal(200);
    };
    for (let sentCount = 0; sentCount < count; sentCount += CONCURRENCY) {
      await Promise.all(Array.from({ length: CONCURRENCY }, increment));
    }
  }

  it("does not overwrite a later write with the resend of a put", async () => {
    let storedVersion: string | undefined;
    beforeResend = async () => {
      storedVersion = (await node.client.entry("color"))?.version;
      await node.client.put("color", "blue");
    };

    const { version } = await page.evaluate(() => dnd.put("color", "red"));

    expectResend();
    expect(version).to.equal(storedVersion);
    expect(await node.client.get("color")).to.equal("blue");
  });

  for (const [count, expected] of [
    [600, 1],
    [1_500, "unknown"],
  ] as const) {
    it(`counts an increment once that is resent after ${count} others`, async () => {
      const key = `counter/${count}`;
      beforeResend = () => leaveReceipts(key, count);

      const result = await page.evaluate(
        (name) =>
          dnd.increment(name).then(
            ({ value }) => value,
            ({ outcome }: { outcome: string }) => outcome,
          ),
        key,
      );

      expectResend();
      expect(result).to.equal(expected);
      expect(await node.client.get(key)).to.equal(count + 1);
    });
  }

  it("stores a put that has lost a race to a later timestamp", async () => {
    const url = `${node.url}/kv/raced?timestamp=${(Date.now() + 5_000) * 1000}`;
    expect((await fetch(url, { method: "PUT", body: "1" })).status).to.equal(200);

    await page.evaluate(() => dnd.put("raced", 2));

    expect(await node.client.get("raced")).to.equal(2);
  });
});
