// Requests that set no option. They bypass @dnd/client, whose repeats would hide a node's answer.
import { randomUUID } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { eventually, type NodeProcess, shuffle, waitUntil } from "@dnd/harness";
import { expect } from "chai";

const CLIENT_COUNT = 6;
const FAILURE_BACKOFF_MS = 20;

export interface Answer {
  status: number;
  body: string;
  isDegraded: boolean;
}

/** Sends one request for a key to a node or a proxy. */
export async function send(
  { url }: { url: string },
  method: "GET" | "PUT" | "DELETE",
  key: string,
  body?: string,
): Promise<Answer> {
  const response = await fetch(`${url}/kv/${key}`, { method, body });
  const isDegraded = response.headers.get("dnd-degraded") === "true";
  return { status: response.status, body: await response.text(), isDegraded };
}

/** Waits until each node's own replica has these values. Undefined stands for a deleted key. */
export async function waitUntilStored(
  nodes: readonly NodeProcess[],
  values: Record<string, string | undefined>,
): Promise<void> {
  for (const { name, client } of nodes) {
    for (const [key, value] of Object.entries(values)) {
      await eventually(async () => {
        const bytes = await client.get<Uint8Array>(key, { r: "one", raw: true });
        expect(bytes && Buffer.from(bytes).toString(), `${key} on ${name}`).to.equal(value);
      });
    }
  }
}

/**
 * Clients that issue an API key through one node, check it through another, revoke it, and check
 * it again. They also use nodes that are down or not ready, so a request may fail.
 */
export class Traffic {
  /** The answers that were stale or degraded. */
  readonly flaws: string[] = [];
  /** The requests without an answer, or with an error. */
  readonly failures: string[] = [];

  readonly #nodes: readonly NodeProcess[];
  readonly #clients: Promise<void>[];
  #revokedCount = 0;
  #isStopped = false;

  constructor(nodes: readonly NodeProcess[]) {
    this.#nodes = nodes;
    this.#clients = Array.from({ length: CLIENT_COUNT }, () => this.#runClient());
  }

  /** Waits until this many more keys have passed all steps, so that a test checks something. */
  async awaitKeys(count: number): Promise<void> {
    const target = this.#revokedCount + count;
    await waitUntil(`${count} keys have been revoked`, () => this.#revokedCount >= target);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #runClient(): Promise<void> {
    while (!this.#isStopped) {
      try {
        await this.#issueAndRevoke();
        this.#revokedCount++;
      } catch (error) {
        this.failures.push(String(error));
        await setTimeout(FAILURE_BACKOFF_MS);
      }
    }
  }

  async #issueAndRevoke(): Promise<void> {
    const key = `api-keys/${randomUUID()}`;
    const [writer, reader] = shuffle(this.#nodes) as [NodeProcess, NodeProcess];

    await this.#send(writer, "PUT", key, "valid");
    if ((await this.#send(reader, "GET", key)).body !== "valid") {
      this.flaws.push(`${reader.name} missed a key that ${writer.name} had written`);
    }

    await this.#send(writer, "DELETE", key);
    if ((await this.#send(reader, "GET", key)).status !== 404) {
      this.flaws.push(`${reader.name} returned a key that ${writer.name} had deleted`);
    }
  }

  async #send(
    node: NodeProcess,
    method: "GET" | "PUT" | "DELETE",
    key: string,
    body?: string,
  ): Promise<Answer> {
    const answer = await send(node, method, key, body);
    if (answer.isDegraded) {
      this.flaws.push(`${node.name} degraded a ${method}`);
    }
    if (answer.status >= 300 && answer.status !== 404) {
      throw new Error(`${node.name} refused a ${method}: ${answer.body}`);
    }
    return answer;
  }
}
