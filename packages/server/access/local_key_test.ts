import { chmod, readdir, readFile, stat, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { parseHostPort } from "@dnd/gossip";
import { Keyring } from "@dnd/protocol";
import { expect } from "chai";
import { eventually, TEST_TIMEOUT_MS } from "../_test_utils.ts";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";
import { diagnose } from "../cli/doctor/diagnose.ts";
import { probePeerPort } from "../core/membership/probe_peer_port.ts";
import { createNode } from "../node/create_node.ts";
import type { DndNode } from "../node/dnd_node.ts";
import type { NodeOptions } from "../options.ts";
import { loadLocalKey } from "./local_key.ts";

describe("A node with tokens and no key file", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const directory = useTemporaryDirectory();
  const keyPath = () => join(directory(), ".dnd.key");
  const originalHome = process.env["HOME"];

  beforeEach(() => void (process.env["HOME"] = directory()));
  afterEach(() => void (process.env["HOME"] = originalHome));

  async function start(options: NodeOptions = {}): Promise<DndNode> {
    const tokenFile = join(directory(), "tokens");
    await writeFile(tokenFile, "admin secret-token", { mode: 0o600 });
    return createNode({ ephemeral: true, tokenFile, ...options });
  }

  async function expectClosedPeerPort({ gossipAddress }: DndNode): Promise<void> {
    const signal = AbortSignal.timeout(TEST_TIMEOUT_MS);
    const result = await probePeerPort(gossipAddress, {
      cluster: "dnd",
      keyring: undefined,
      signal,
    });
    expect(result).to.include({ type: "mismatch", mismatch: "encrypted" });
  }

  it("refuses a peer without a key, also after a reload", async () => {
    await using node = await start();
    await expectClosedPeerPort(node);

    await node.reload();
    await expectClosedPeerPort(node);
  });

  it("forms a cluster with the other nodes of its user, whose key only that user can read", async () => {
    await using first = await start();
    await first.put("key", "value");
    await using second = await start({ seeds: [first.gossipAddress] });
    await second.ready();

    expect(await second.get("key")).to.equal("value");
    expect((await stat(keyPath())).mode & 0o777).to.equal(0o600);
    const keyring = Keyring.parse(await readFile(keyPath(), "utf8"));
    const checks = await diagnose(parseHostPort(first.gossipAddress), { cluster: "dnd", keyring });
    expect(checks.filter(({ isOk }) => !isOk)).to.deep.equal([]);
  });

  it("names the local key if only some nodes of a cluster have tokens", async () => {
    await using withTokens = await start();
    await using withoutTokens = await createNode({ ephemeral: true });
    await using lacksKey = await createNode({ ephemeral: true, seeds: [withTokens.gossipAddress] });
    await using hasKey = await start({ seeds: [withoutTokens.gossipAddress] });

    for (const node of [lacksKey, hasKey]) {
      await eventually(async () => {
        const error = await node.ready({ timeoutMs: 100 }).catch((error: unknown) => error);
        expect(String(error)).to.include("~/.dnd.key");
      });
    }
  });

  it("shares one key with nodes that start at the same time", async () => {
    const keyrings = await Promise.all(Array.from({ length: 8 }, () => loadLocalKey(undefined)));

    expect(new Set(keyrings.flatMap(({ fingerprints }) => fingerprints)).size).to.equal(1);
    expect((await readdir(directory())).filter((name) => name.includes(".key"))).to.have.lengthOf(
      1,
    );
  });

  it("runs alone and protected without a home directory", async () => {
    process.env["HOME"] = join(directory(), "absent");
    await using node = await start();

    await node.put("key", "value");
    await expectClosedPeerPort(node);
  });

  it("does not use a key that other users can read", async () => {
    const { fingerprints } = await loadLocalKey(undefined);
    await chmod(keyPath(), 0o644);

    expect((await loadLocalKey(undefined)).fingerprints).not.to.deep.equal(fingerprints);
  });
});
