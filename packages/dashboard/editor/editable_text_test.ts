import { expect } from "chai";
import { fromEditableText, toEditableText } from "./editable_text.ts";

const TEXT = "text/plain";
const JSON_TYPE = "application/json";

describe("toEditableText()", () => {
  const EDITABLE = [
    ["line feeds", TEXT, "a 1\nb\n"],
    ["CRLF", TEXT, "a 1\r\n\r\nb\r\n"],
    ["carriage returns", TEXT, "a 1\rb"],
    ["a byte order mark and NUL", TEXT, "\ufeffé 1\0"],
    ["YAML", "application/yaml", "a: 1\n\tb: é\n"],
    ["SVG", "image/svg+xml; charset=utf-8", '<svg width="1"/>'],
    ["text of an unknown type", "application/x-custom", "a 1"],
    ["compact JSON", JSON_TYPE, '{"a":1,"a":[],"b":"\\u00e9 ","c":22345678902234567890,"d":2.50}'],
    ["indented JSON", JSON_TYPE, '{\r\n\t"a" : 1,\r\n\t"b": [2, 3]\r\n}\r\n'],
    ["JSON with a final line feed", JSON_TYPE, '{"a":1}\n'],
    ["malformed JSON", JSON_TYPE, '{"a":1]]'],
  ] as const;

  for (const [name, contentType, stored] of EDITABLE) {
    it(`changes only the edited character of ${name}`, () => {
      const editable = toEditableText(Buffer.from(stored), contentType);
      if (editable.kind !== "text") {
        expect.fail(editable.reason);
      }

      const saved = fromEditableText(editable.text.replace("1", "7"), editable.layout);

      expect(editable.text).not.to.include("\r");
      expect(Buffer.from(saved).toString()).to.equal(stored.replace("1", "7"));
    });
  }

  const READ_ONLY = [
    ["not-utf-8", TEXT, Buffer.from("café", "latin1")],
    ["not-utf-8", "text/plain; charset=iso-8859-1", Buffer.from("cafe")],
    ["not-utf-8", JSON_TYPE, Buffer.from('"café"', "latin1")],
    ["mixed-line-endings", TEXT, Buffer.from("a\r\nb\n")],
    ["not-utf-8", "application/xml; charset=iso-8859-1", Buffer.from("<a/>")],
    ["binary", "image/png", Buffer.from([0x89, 0x50])],
    ["binary", "application/x-protobuf", Buffer.from([0x08, 0x01])],
  ] as const;

  for (const [reason, contentType, value] of READ_ONLY) {
    it(`has no text for ${contentType} that is ${reason}`, () => {
      expect(toEditableText(value, contentType)).to.deep.equal({ kind: "read-only", reason });
    });
  }
});
