import { devNull } from "node:os";
import { rejects } from "node:assert/strict";
import { randomBytes, X509Certificate } from "node:crypto";
import { copyFile, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Keyring } from "@dnd/protocol";
import { expect } from "chai";
import { eventually } from "../_test_utils.ts";
import { useTemporaryDirectory } from "../cli/_test_utils.ts";
import { testdataPath } from "../http/_test_utils.ts";
import { createNode } from "../node/create_node.ts";

/** The test vector of the protocol's SPEC.md. */
const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const FINGERPRINT = "58fb0b459350e976";

describe("the status of a node's credentials", () => {
  const directory = useTemporaryDirectory();

  it("refuses an empty private key", async () => {
    const tls = { tlsCert: testdataPath("cert.pem"), tlsKey: devNull };

    await rejects(createNode({ ephemeral: true, http: {}, ...tls }), /is empty/);
  });

  it("shows its peers and its metrics what is loaded, also after a failed reload", async () => {
    const keyFile = join(directory(), "keys");
    const tlsCert = join(directory(), "cert.pem");
    await writeFile(keyFile, KEY);
    await copyFile(testdataPath("cert.pem"), tlsCert);
    const expiry = new Date(new X509Certificate(await readFile(tlsCert)).validTo);
    await using node = await createNode({
      ephemeral: true,
      keyFile,
      tlsCert,
      tlsKey: testdataPath("key.pem"),
    });
    await using peer = await createNode({ ephemeral: true, keyFile, seeds: [node.gossipAddress] });

    const newKey = randomBytes(32).toString("base64");
    const [newFingerprint] = Keyring.parse(newKey).fingerprints;
    await writeFile(keyFile, `${KEY}\n${newKey}`);
    await writeFile(tlsCert, "not a certificate");
    await rejects(node.reload(), { code: "invalid-argument" });

    await eventually(async () => {
      const { members } = await peer.ring();
      expect(members.map(({ credentials }) => credentials)).to.have.deep.members([
        {
          clusterKeys: [{ fingerprint: FINGERPRINT, primary: true }],
          certificateExpires: null,
          lastReloadFailed: false,
        },
        {
          clusterKeys: [
            { fingerprint: FINGERPRINT, primary: true },
            { fingerprint: newFingerprint, primary: false },
          ],
          certificateExpires: expiry.toISOString(),
          lastReloadFailed: true,
        },
      ]);
    });
    expect((await node.metrics()).split("\n")).to.include.members([
      `dnd_cluster_key_info{fingerprint="${FINGERPRINT}",primary="true"} 1`,
      `dnd_cluster_key_info{fingerprint="${newFingerprint}",primary="false"} 1`,
      `dnd_tls_certificate_expiry_timestamp_seconds ${expiry.getTime() / 1000}`,
      "dnd_last_reload_failed 1",
    ]);
    expect(await peer.metrics()).not.to.match(/^dnd_tls_certificate/m);

    await copyFile(testdataPath("cert.pem"), tlsCert);
    await node.reload();
    expect(await node.metrics()).to.include("dnd_last_reload_failed 0");
  });

  it("reports only the new key and certificate after they are replaced", async () => {
    const keyFile = join(directory(), "keys");
    const tlsCert = join(directory(), "cert.pem");
    await writeFile(keyFile, KEY);
    await copyFile(testdataPath("cert.pem"), tlsCert);
    await using node = await createNode({
      ephemeral: true,
      keyFile,
      tlsCert,
      tlsKey: testdataPath("key.pem"),
    });
    expect(await node.metrics()).to.include(FINGERPRINT);

    // A node does not verify its own certificate, so editing the date can stand in for a renewal.
    const { raw } = new X509Certificate(await readFile(tlsCert));
    raw.write("491231", raw.indexOf("490101"));
    await writeFile(tlsCert, new X509Certificate(raw).toString());
    await writeFile(keyFile, randomBytes(32).toString("base64"));
    await node.reload();

    expect(await node.metrics())
      .to.include(`expiry_timestamp_seconds ${Date.parse("2049-12-31") / 1000}`)
      .and.not.to.include(FINGERPRINT);
  });
});
