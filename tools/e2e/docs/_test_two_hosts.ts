// Follows the "Two hosts" section of the embedding page. It is a program rather than a test because
// it has to run in a network namespace of its own.
import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { isIsolated, NamespaceNetwork, rerunIsolated } from "@dnd/harness";
import { PAGE, type Program, Project } from "./_test_project.ts";

/** Runs the page's command for a host, such as `host1$ ADDRESS=10.0.0.1 node service.mjs`. */
async function startService(
  project: Project,
  host: string,
  flags: string[] = [],
): Promise<Program> {
  const [, variables = "", file = ""] =
    new RegExp(`^${host}\\$ (.*) node (.*)$`, "m").exec(PAGE) ?? [];
  const env = Object.fromEntries(new URLSearchParams(variables.replaceAll(" ", "&")));

  const service = project.run([...flags, file], env);
  await service.printed("Listening");
  return service;
}

async function visit(address: string): Promise<string> {
  const response = await fetch(`http://${address}:3000`, { headers: { connection: "close" } });
  return response.text();
}

async function followPage(network: NamespaceNetwork): Promise<void> {
  await using first = new Project(await network.addHost());
  await using second = new Project(await network.addHost());

  const firstService = await startService(first, "host1");
  const secondService = await startService(second, "host2", ["--watch"]);
  assert.equal(await visit("10.0.0.1"), "Visit 1");
  assert.equal(await visit("10.0.0.2"), "Visit 2");

  appendFileSync(join(second.directory, "service.mjs"), "// An edit makes --watch restart.\n");
  await secondService.printed("Listening");
  assert.equal(await visit("10.0.0.2"), "Visit 3");

  assert.equal(await firstService.stop(), 0);
  await startService(first, "host1");
  assert.equal(await visit("10.0.0.1"), "Visit 4");
}

if (isIsolated()) {
  const network = await NamespaceNetwork.create();
  await followPage(network).finally(() => network.close());
} else {
  process.exitCode = await rerunIsolated();
}
