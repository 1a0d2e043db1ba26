// The node runs in a process of its own, so that only the application's clock is wrong.
import { mock } from "node:test";
import { promisify } from "node:util";
import { type Client, createClient } from "@dnd/client";
import { type NextCache, nextCache } from "@dnd/client/next";
import { DndRateLimitStore } from "@dnd/client/rate-limit";
import { DndStore, koaStore } from "@dnd/client/session";
import { eventually, startCluster, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import { useNodeProcesses } from "../support/fixtures.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;

/** Far below the skew, and far above what a busy machine adds. */
const TOLERANCE_MS = 10 * MINUTE_MS;

const nextNow = () => performance.timeOrigin + performance.now();

describe("Adapters on an application server with a wrong clock", function () {
  const node = useNodeProcesses(this).define("node");

  before(() => startCluster([node]));

  /** Runs a step as a newly started server, whose clock is ahead by `skewMs`. */
  async function onServer<T>(skewMs: number, step: (client: Client) => Promise<T>): Promise<T> {
    const trueNow = Date.now.bind(Date);
    const dateNow = mock.method(Date, "now", () => trueNow() + skewMs);
    const timeOrigin = { value: performance.timeOrigin + skewMs, configurable: true };
    Object.defineProperty(performance, "timeOrigin", timeOrigin);
    try {
      await using client = createClient({ urls: [node.url], timeoutMs: TEST_TIMEOUT_MS });
      return await step(client);
    } finally {
      dateNow.mock.restore();
      Reflect.deleteProperty(performance, "timeOrigin");
    }
  }

  for (const skewMs of [-HOUR_MS, HOUR_MS]) {
    describe(`that is an hour ${skewMs < 0 ? "slow" : "fast"}`, () => {
      let prefix: string;
      let testCount = 0;

      beforeEach(() => {
        prefix = `${skewMs}/${testCount++}/`;
      });

      function inNext<T>(skew: number, step: (cache: NextCache) => Promise<T>): Promise<T> {
        const options = { prefix, timeoutMs: TEST_TIMEOUT_MS };
        return onServer(skew, (client) => step(nextCache({ client, ...options })));
      }

      function render(cache: NextCache): Promise<void> {
        const times = { timestamp: nextNow(), stale: 1, revalidate: 1_800, expire: 1_800 };
        const entry = { value: new Blob(["page"]).stream(), tags: ["news"], ...times };
        return cache.set("page", Promise.resolve(entry));
      }

      /** Renders well after any revalidation, because a corrected time errs on the early side. */
      async function renderLater(cache: NextCache): Promise<void> {
        await eventually(async () => {
          await render(cache);
          expect(await read(cache)).not.to.equal(undefined);
        });
      }

      const read = (cache: NextCache) => cache.get("page", []);
      const revalidate = (cache: NextCache) => cache.updateTags(["news"]);

      it("revalidates the pages of other servers, and only the earlier ones", async () => {
        await inNext(0, render);

        await inNext(skewMs, revalidate);
        expect(await inNext(0, read)).to.equal(undefined);

        await inNext(0, renderLater);
      });

      it("does not undo the revalidation of another server", async () => {
        await inNext(0, render);
        await inNext(0, revalidate);

        await inNext(skewMs, revalidate);

        expect(await inNext(0, read)).to.equal(undefined);
      });

      it("renders pages that other servers can revalidate", async () => {
        await inNext(skewMs, render);

        await inNext(0, revalidate);

        expect(await inNext(0, read)).to.equal(undefined);
      });

      it("agrees with other servers on the age of a page, and on its grace period", async () => {
        for (const [writerSkewMs, readerSkewMs] of [
          [skewMs, 0],
          [0, skewMs],
        ] as const) {
          await inNext(writerSkewMs, renderLater);
          await inNext(writerSkewMs, (cache) => cache.updateTags(["news"], { expire: 1_800 }));

          await inNext(readerSkewMs, async (cache) => {
            const page = await read(cache);
            expect(page?.revalidate).to.equal(-1);
            expect(page?.timestamp).to.be.closeTo(nextNow(), TOLERANCE_MS);
          });
        }
      });

      it("tells a client how long its rate limit lasts", async () => {
        await onServer(skewMs, async (client) => {
          const store = new DndRateLimitStore({ client, prefix });
          store.init({ windowMs: TOLERANCE_MS });

          for (const info of [await store.increment("a"), await store.get("a")]) {
            expect(Number(info?.resetTime) - Date.now()).to.be.within(0, 2 * TOLERANCE_MS);
          }
        });
      });

      it("renews an Express session when that is due, and only then", async () => {
        await onServer(skewMs, async (client) => {
          const store = new DndStore({ client, prefix, ttlMs: 2 * HOUR_MS });
          const key = `${prefix}id`;
          const isRenewedWith = async (ttlMs: number) => {
            const { version } = await client.put(key, { cookie: {} }, { ttlMs });
            const session = await promisify(store.get.bind(store))("id");
            await promisify(store.touch.bind(store))("id", session ?? expect.fail());
            return (await client.entry(key))?.version !== version;
          };

          expect(await isRenewedWith(HOUR_MS)).to.equal(true);
          expect(await isRenewedWith(2 * HOUR_MS)).to.equal(false);
        });
      });

      it("agrees with other servers on when a Koa session expires", async () => {
        const lifetimeMs = 30 * MINUTE_MS;
        await onServer(skewMs, (client) => {
          const session = { _expire: Date.now() + lifetimeMs, _maxAge: lifetimeMs };
          return koaStore({ client, prefix }).set("id", session, lifetimeMs);
        });

        for (const readerSkewMs of [0, skewMs]) {
          await onServer(readerSkewMs, async (client) => {
            const session = (await koaStore({ client, prefix }).get("id")) as { _expire: number };
            expect(session._expire).to.be.closeTo(Date.now() + lifetimeMs, TOLERANCE_MS);
          });
        }
      });
    });
  }
});
