import { execFile } from "node:child_process";
import { randomInt } from "node:crypto";
import process from "node:process";
import { promisify } from "node:util";

/** Where a node runs. */
export interface Host {
  address: string;
  /** Wraps a command so that it runs on this host, with the same process id. */
  command(program: string, args: string[]): [program: string, args: string[]];
}

/** A host in the calling process's own network namespace. */
export function localHost(address: string): Host {
  return { address, command: (program, args) => [program, args] };
}

/** With an address of its own, a node that is down cannot lose its ports to another socket. */
export function randomLoopbackAddress(): string {
  // Other systems have only one loopback address.
  if (process.platform !== "linux") {
    return "127.0.0.1";
  }

  return `127.${randomInt(1, 255)}.${randomInt(1, 255)}.${randomInt(1, 255)}`;
}

/** Runs a program on a host to completion, and returns its output. */
export async function run(
  host: Host,
  [program, ...args]: [string, ...string[]],
  input?: string,
): Promise<string> {
  const running = promisify(execFile)(...host.command(program, args));
  running.child.stdin?.end(input);
  return (await running).stdout;
}

export async function ip(host: Host, commands: readonly string[]): Promise<void> {
  if (commands.length > 0) {
    await run(host, ["ip", "-batch", "-"], `${commands.join("\n")}\n`);
  }
}

export async function tc(host: Host, commands: readonly string[]): Promise<void> {
  await run(host, ["tc", "-batch", "-"], `${commands.join("\n")}\n`);
}

export async function nft(host: Host, commands: readonly string[]): Promise<void> {
  await run(host, ["nft", commands.join("; ")]);
}
