import { randomBytes } from "node:crypto";
import { expect } from "chai";
import { PacketCipher } from "./packet_cipher.ts";

describe("PacketCipher", () => {
  const oldKey = randomBytes(32);
  const newKey = randomBytes(32);
  const plaintext = Buffer.from("a gossip packet");
  const cipher = new PacketCipher([newKey]);

  it("decrypts with any of its keys", () => {
    const encrypted = new PacketCipher([oldKey]).encrypt(plaintext);

    expect(new PacketCipher([newKey, oldKey]).decrypt(encrypted)).to.deep.equal(plaintext);
  });

  it("encrypts with its first key", () => {
    const encrypted = new PacketCipher([newKey, oldKey]).encrypt(plaintext);

    expect(new PacketCipher([newKey]).decrypt(encrypted)).to.deep.equal(plaintext);
    expect(new PacketCipher([oldKey]).decrypt(encrypted)).to.equal(undefined);
  });

  it("uses a new nonce for every packet", () => {
    expect(cipher.encrypt(plaintext)).not.to.deep.equal(cipher.encrypt(plaintext));
  });

  it("rejects a packet in which any byte was modified", () => {
    const encrypted = cipher.encrypt(plaintext);

    for (const [index, byte] of encrypted.entries()) {
      const modified = Buffer.from(encrypted);
      modified[index] = byte ^ 1;
      expect(cipher.decrypt(modified), `byte ${index}`).to.equal(undefined);
    }
  });

  it("rejects a packet that is truncated at any position", () => {
    const encrypted = cipher.encrypt(plaintext);

    for (let length = 0; length < encrypted.length; length++) {
      expect(cipher.decrypt(encrypted.subarray(0, length)), `${length} bytes`).to.equal(undefined);
    }
  });
});
