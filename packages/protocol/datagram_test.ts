import { expect } from "chai";
import * as fc from "fast-check";
import {
  DATAGRAM_HEADER_BYTES,
  DatagramError,
  type DatagramErrorCode,
  decodeDatagram,
  encodeDatagram,
} from "./datagram.ts";
import { ENCRYPTION_OVERHEAD, PacketCipher } from "./packet_cipher.ts";

const packet = { cluster: "dnd", ping: { sequence: 7 } };
const cipher = new PacketCipher([Uint8Array.from({ length: 32 }, (_, index) => index)]);

// The test vectors of SPEC.md. The encrypted one was produced by Python's cryptography package.
const PLAIN_HEX = "dd0500" + "0a03646e643a020807";
const ENCRYPTED_HEX =
  "dd0501" + "000102030405060708090a0b" + "fcf4a6e5eca50d53e1" + "cbc7f6bd59c58c755836d7bc70a1abaa";

describe("encodeDatagram", () => {
  it("writes the golden bytes of a plain datagram", () => {
    expect(Buffer.from(encodeDatagram(packet)).toString("hex")).to.equal(PLAIN_HEX);
  });

  it("marks an encrypted datagram in its header", () => {
    const header = encodeDatagram(packet, { cipher }).subarray(0, DATAGRAM_HEADER_BYTES);

    expect(Buffer.from(header).toString("hex")).to.equal("dd0501");
  });

  it("adds the declared overhead when it encrypts", () => {
    const plainLength = encodeDatagram(packet).length;

    expect(encodeDatagram(packet, { cipher })).to.have.length(plainLength + ENCRYPTION_OVERHEAD);
  });
});

describe("decodeDatagram", () => {
  it("reads the golden plain datagram", () => {
    expect(decodeDatagram(Buffer.from(PLAIN_HEX, "hex"))).to.deep.include(packet);
  });

  it("reads the golden encrypted datagram", () => {
    expect(decodeDatagram(Buffer.from(ENCRYPTED_HEX, "hex"), { cipher })).to.deep.include(packet);
  });

  it("reads what encodeDatagram has encrypted", () => {
    const datagram = encodeDatagram(packet, { cipher });

    expect(decodeDatagram(datagram, { cipher })).to.deep.include(packet);
  });

  const otherCipher = new PacketCipher([Buffer.from("another key of thirty-two bytes.")]);
  const rejections: {
    input: string;
    hex: string;
    cipher?: PacketCipher;
    code: DatagramErrorCode;
  }[] = [
    { input: "an empty datagram", hex: "", code: "malformed" },
    { input: "a truncated header", hex: "dd05", code: "malformed" },
    { input: "traffic of another protocol", hex: "474554202f", code: "malformed" },
    { input: "an unknown encryption type", hex: "dd0502", code: "malformed" },
    { input: "a truncated packet", hex: PLAIN_HEX.slice(0, -2), code: "malformed" },
    { input: "another protocol version", hex: "dd03ff", code: "unsupported-version" },
    { input: "plain text in an encrypted cluster", hex: PLAIN_HEX, cipher, code: "not-encrypted" },
    { input: "ciphertext in a plain cluster", hex: ENCRYPTED_HEX, code: "missing-key" },
    {
      input: "ciphertext under another key",
      hex: ENCRYPTED_HEX,
      cipher: otherCipher,
      code: "wrong-key",
    },
  ];
  for (const { input, hex, cipher, code } of rejections) {
    it(`rejects ${input} with the code ${code}`, () => {
      expect(() => decodeDatagram(Buffer.from(hex, "hex"), { cipher }))
        .to.throw(DatagramError)
        .with.property("code", code);
    });
  }

  it("throws nothing but DatagramError for an arbitrary body", async () => {
    const header = Buffer.from("dd0500", "hex");

    await fc.assert(
      fc.property(fc.uint8Array(), (body) => {
        try {
          decodeDatagram(Buffer.concat([header, body]));
        } catch (error) {
          expect(error).to.be.instanceOf(DatagramError);
        }
      }),
      { numRuns: 2000 },
    );
  });
});
