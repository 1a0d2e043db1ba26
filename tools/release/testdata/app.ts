// What an application does with dnd. projects.mjs runs this in each kind of project.
import { strict as assert } from "node:assert";
import { promisify } from "node:util";
import { type Client, createClient, DndError } from "@dnd/client";
import KeyvDnd from "@dnd/client/keyv";
import { nextCache } from "@dnd/client/next";
import { DndRateLimitStore } from "@dnd/client/rate-limit";
import { DndStore, koaStore } from "@dnd/client/session";
import { createTestCluster } from "@dnd/server/testing";
import { VersionedMap } from "@dnd/store";
import { Keyv } from "keyv";

const hasCode = (code: string) => (error: unknown) =>
  error instanceof DndError && error.code === code;

async function useAdapters(client: Client): Promise<void> {
  const cache = new Keyv({ store: new KeyvDnd(client) });
  await cache.set("page", "cached");
  assert.equal(await cache.get("page"), "cached");

  const session = { cookie: { originalMaxAge: null } };
  const sessions = new DndStore({ client });
  await promisify(sessions.set.bind(sessions))("id", session);
  assert.deepEqual(await koaStore({ client }).get("id"), session);

  assert.equal((await new DndRateLimitStore({ client }).increment("ip")).totalHits, 1);
  await nextCache({ client }).updateTags(["tag"]);
}

export async function useCluster(): Promise<void> {
  const cluster = await createTestCluster({ http: {} });
  const urls = cluster.nodes.map(({ httpAddress }) => `http://${httpAddress}`);
  // Each client picks its home at random, so some of these lose theirs.
  const clients = Array.from({ length: 20 }, () => createClient({ urls }));
  const lonely = createClient({ urls: [urls[0]] });

  try {
    await useAdapters(clients[0]);
    await lonely.put("bytes", Buffer.from([255]));
    assert.deepEqual(await lonely.get("bytes"), new Uint8Array([255]));
    await (await lonely.lock("lock")).release();
    assert.equal((await fetch(`${urls[0]}/docs/`, { method: "HEAD" })).status, 200);
    // @ts-expect-error This shows that the compiler has found the declarations.
    await assert.rejects(lonely.put("key", 1, 5000), hasCode("invalid-argument"));
    await assert.rejects(cluster.nodes[0].put("", 1), hasCode("invalid-key"));

    await cluster.nodes[0].close();
    await Promise.all(clients.map((client) => client.increment("counter")));
    assert.equal(await clients[0].get("counter", { r: "quorum" }), clients.length);
    await assert.rejects(lonely.put("key", 1), { code: "unreachable", outcome: "not-applied" });
  } finally {
    await Promise.all([lonely, ...clients].map((client) => client.close()));
    await cluster.close();
  }
}

export async function useStore(): Promise<void> {
  const map = await VersionedMap.open("data");
  await map.set("key", { name: "Jack" });
  await assert.rejects(VersionedMap.open("data"), hasCode("in-use"));
  await map.close();

  const reopened = await VersionedMap.open("data");
  assert.deepEqual(reopened.get("key"), { name: "Jack" });
  await reopened.close();
}
