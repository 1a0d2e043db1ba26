// Builds the image, and runs the Compose file through a crash and a wiped volume.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import process from "node:process";
import { createClient } from "@dnd/client";
import { eventually, randomLoopbackAddress, reportSkip } from "@dnd/harness";
import { Cluster } from "ioredis";
import { run } from "./run.mjs";

/** Names the image and the Compose project, so that the user's own volumes are never touched. */
const NAME = `dnd-rehearsal-${process.pid}`;

export async function rehearseImage({ clone }) {
  if (spawnSync("docker", ["info"]).status !== 0) {
    reportSkip("the image's rehearsal needs a running Docker engine");
    return;
  }

  const env = { NODE_IMAGE: NAME, LOOPBACK: randomLoopbackAddress() };
  const docker = (...args) => run("docker", args, { cwd: clone, env }).trim();
  const compose = (...args) =>
    docker("compose", "-p", NAME, "-f", "tools/deploy/compose.yaml", ...args);
  const clients = [6081, 6082, 6083].map((port) =>
    createClient({ urls: [`http://${env.LOOPBACK}:${port}`] }),
  );

  docker("build", "-f", "tools/deploy/Dockerfile", "-t", NAME, ".");
  try {
    const inImage = (command) => docker("run", "--rm", "--entrypoint", "sh", NAME, "-c", command);
    assert.equal(inImage("find /dnd/node_modules/@dnd -name '*_test.*' -o -name mod.ts"), "");
    console.log(`The application has ${inImage("du -s --apparent-size --si /dnd | cut -f 1")}B`);
    assert.throws(() => inImage("dnd-health"), /exit code 1/);
    assert.throws(() => docker("run", "--rm", NAME), /--insecure/);

    await runCluster(clients, { docker, compose });
    await eventually(() => checkRedisCluster(env.LOOPBACK));
  } finally {
    await Promise.all(clients.map((client) => client.close()));
    compose("down", "--volumes");
    docker("rmi", NAME);
  }
}

async function runCluster(clients, { docker, compose }) {
  const keys = [];
  async function write(key) {
    await eventually(() => clients[2].put(key, key, { w: "quorum" }));
    keys.push(key);
  }

  async function startAndCheck() {
    compose("up", "--detach", "--no-build");
    for (const [index, client] of clients.entries()) {
      await eventually(async () => {
        const { health, members } = await client.ring();
        assert.deepEqual([health, members.length], ["healthy", 3]);
        assert.deepEqual(await Promise.all(keys.map((key) => client.get(key))), keys);
        // A read may be served by a peer, so this counts the keys on the node itself.
        assert.match(await client.metrics(), new RegExp(`^dnd_keys ${keys.length}$`, "m"));
        compose("exec", "-T", `node${index + 1}`, "dnd-health");
      });
    }
  }

  await startAndCheck();
  await write("at the start");

  compose("kill", "node2");
  await write("during the crash");
  await startAndCheck();

  // `init` runs against node1 again, and must not found a second cluster on the empty volume.
  compose("rm", "--stop", "--force", "node1");
  docker("volume", "rm", `${NAME}_node1`);
  await write("without the volume");
  await startAndCheck();
}

/** A client on the host must reach every node at the address that the map gives. */
async function checkRedisCluster(host) {
  const cluster = new Cluster([{ host, port: 7381 }], { clusterRetryStrategy: () => null });
  try {
    await cluster.set("greeting", "hello");
    const nodes = cluster.nodes("master");
    assert.deepEqual(nodes.map(({ options }) => options.port).sort(), [7381, 7382, 7383]);
    await Promise.all(nodes.map((node) => node.ping()));
  } finally {
    cluster.disconnect();
  }
}
