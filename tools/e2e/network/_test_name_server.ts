// Two name servers for a private network namespace. The one at 127.0.0.53 never answers. The one at
// 127.0.0.54 resolves `db<n>.test` to 127.0.0.<n>, in the message format of RFC 1035, section 4.1.
import { createSocket } from "node:dgram";
import { once } from "node:events";

const HEADER_BYTES = 12;
const TYPE_A = 1;

const dead = createSocket("udp4").bind(53, "127.0.0.53");
const working = createSocket("udp4").bind(53, "127.0.0.54");

working.on("message", (query, { port, address }) => {
  const nameEnd = query.indexOf(0, HEADER_BYTES) + 1;
  const question = query.subarray(HEADER_BYTES, nameEnd + 4);
  const host = Number(/db(\d)/.exec(question.toString("latin1"))?.[1]);
  const hasAnswer = query.readUInt16BE(nameEnd) === TYPE_A && host > 0;

  const id = query.subarray(0, 2);
  const header = [0x81, 0x80, 0, 1, 0, Number(hasAnswer), 0, 0, 0, 0];
  const answer = hasAnswer
    ? [0xc0, HEADER_BYTES, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, 127, 0, 0, host]
    : [];
  working.send(Buffer.from([...id, ...header, ...question, ...answer]), port, address);
});

await Promise.all([once(dead, "listening"), once(working, "listening")]);
console.log("listening");
