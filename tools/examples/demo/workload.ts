// The data and the traffic of a small web shop.
import { randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import type { Client } from "@dnd/client";
import { sample } from "@dnd/harness";

const PRODUCT_COUNT = 2_000;
const USER_COUNT = 1_000;
const ACTIVE_USER_COUNT = 200;
const BATCH_SIZE = 250;
const SESSION_TTL_MS = 5 * 60_000;
const MEAN_PAUSE_MS = 200;

const COLORS = ["Red", "Green", "Blue", "Black", "White"];
const ARTICLES = ["mug", "lamp", "chair", "kettle", "notebook", "backpack", "umbrella"];
const NAMES = ["Ada", "Alan", "Barbara", "Edsger", "Grace", "Jack", "Leslie", "Radia"];

/** Writes products and users. Returns the number of keys. */
export async function loadSampleData(client: Client): Promise<number> {
  const products = Array.from({ length: PRODUCT_COUNT }, (_, id) => ({
    key: `product/${id}`,
    value: { name: `${sample(COLORS)} ${sample(ARTICLES)}`, priceCents: randomInt(100, 10_000) },
  }));
  const users = Array.from({ length: USER_COUNT }, (_, id) => ({
    key: `user/${id}`,
    value: { name: sample(NAMES), email: `user${id}@example.com` },
  }));
  const puts = [...products, ...users].map((entry) => ({ op: "put" as const, ...entry }));

  for (let start = 0; start < puts.length; start += BATCH_SIZE) {
    await client.batch(puts.slice(start, start + BATCH_SIZE));
  }
  return puts.length;
}

/** Sends a few requests per second, for as long as the process runs. */
export async function sendTraffic(client: Client): Promise<never> {
  while (true) {
    // Requests fail while their node is down, which the demo and the dashboard already report.
    await sendRequest(client).catch(() => undefined);
    await setTimeout(randomInt(2 * MEAN_PAUSE_MS));
  }
}

function sendRequest(client: Client): Promise<unknown> {
  const user = randomInt(ACTIVE_USER_COUNT);
  const product = randomInt(PRODUCT_COUNT);

  const request = sample([
    () => client.get(`product/${product}`),
    () => client.get(`product/${product}`),
    () => client.get(`user/${user}`),
    () => client.get(`cart/${user}`),
    () => client.put(`cart/${user}`, { product, quantity: randomInt(1, 4) }),
    () => client.put(`session/${user}`, { lastProduct: product }, { ttlMs: SESSION_TTL_MS }),
    () => client.delete(`cart/${user}`),
  ]);
  return request();
}
