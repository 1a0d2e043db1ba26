import type { DndError } from "@dnd/api";
import { expect } from "chai";
import { type Client, createClient } from "./create_client.ts";
import { FakeNode } from "./testing/fake_node.ts";

/** Gives each test of the enclosing suite a new fake node, and a client that is connected to it. */
export function useFakeNode(): { readonly node: FakeNode; readonly client: Client } {
  const fixture = {} as { node: FakeNode; client: Client };

  beforeEach(async () => {
    fixture.node = await FakeNode.start();
    fixture.client = createClient({ urls: [fixture.node.url] });
  });

  afterEach(async () => {
    await fixture.client.close();
    await fixture.node.stop();
  });

  return fixture;
}

/** Imitates Node.js after it has lost track of a request's signal (nodejs/undici#3644). */
export function fetchIgnoringSignal(url: string, init: RequestInit): Promise<Response> {
  return fetch(url, { ...init, signal: null });
}

/** Returns the error that a call rejects with, and fails the test if the call succeeds. */
export function rejectionOf(call: Promise<unknown>): Promise<DndError> {
  return call.then(
    () => expect.fail("Expected the call to reject"),
    (error: unknown) => error as DndError,
  );
}
