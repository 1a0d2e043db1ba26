import { rejects } from "node:assert/strict";
import { createNode } from "../../node/create_node.ts";
import { checkSeeds } from "./check_seeds.ts";

const REMOTE_SEED_ERROR = { code: "invalid-argument", message: /another machine.*loopback/ };
const IP_VERSION_ERROR = { code: "invalid-argument", message: /IPv6.*--address/ };

describe("checkSeeds", () => {
  it("rejects a remote seed with any loopback bind address", async () => {
    for (const address of ["127.0.0.1", "127.8.9.1", "::1", "::ffff:127.0.0.1"]) {
      for (const seed of ["203.0.113.7:5000", "[2001:db8::7]:5000", "[::ffff:203.0.113.7]:5000"]) {
        await rejects(checkSeeds(["127.0.0.1:5000", seed], address), REMOTE_SEED_ERROR);
      }
    }
  });

  it("rejects a name that resolves to another machine", async () => {
    const resolve = async () => ["203.0.113.7"];
    await rejects(checkSeeds(["db1:5000"], "127.0.0.1", { resolve }), REMOTE_SEED_ERROR);
  });

  it("accepts a name that does not resolve yet", async () => {
    await checkSeeds(["db1:5000"], "127.0.0.1", { resolve: async () => [] });
  });

  it("accepts seeds on this machine", async () => {
    await checkSeeds(["localhost:5000", "127.1.2.3:5000", "[::1]:5000"], "127.0.0.1");
  });

  it("accepts a remote seed with a reachable bind address", async () => {
    await checkSeeds(["203.0.113.7:5000"], "0.0.0.0");
  });

  it("rejects seeds that all have the other IP version, unless the node binds both", async () => {
    await rejects(checkSeeds(["[2001:db8::7]:5000"], "0.0.0.0"), IP_VERSION_ERROR);
    await rejects(checkSeeds(["127.0.0.1:5000"], "::1"), IP_VERSION_ERROR);
    await checkSeeds(["203.0.113.7:5000"], "::");
  });

  it("is applied to the seeds of createNode()", async () => {
    await rejects(createNode({ ephemeral: true, seeds: ["203.0.113.7:5000"] }), REMOTE_SEED_ERROR);
  });
});
