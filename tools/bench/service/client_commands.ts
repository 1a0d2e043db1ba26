import type { Client } from "@dnd/client";
import type { Send } from "./checked_commands.ts";

/** Translates the Redis commands of checked_commands.ts into calls. */
export function sendThrough(client: Client, level?: "quorum"): Send {
  return async (command, ...args) => {
    const key = String(args[0]);
    const withTtl = () => ({ w: level, ttlMs: 1000 * Number(args.at(-1)) }) as const;

    switch (command) {
      case "get": {
        const value = await client.get<Uint8Array>(key, { r: level });
        return value === undefined ? null : Buffer.from(value);
      }
      case "set":
        await client.put(key, args[1], withTtl());
        return "OK";
      case "expire":
        return (await client.touch(key, withTtl())) === undefined ? 0 : 1;
      case "incr":
        return (await client.increment(key, { w: level })).value;
      default:
        throw new RangeError(`Cannot send ${command} through the client`);
    }
  };
}
