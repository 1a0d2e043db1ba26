import { isDeepStrictEqual } from "node:util";
import type { SwimContext } from "../context.ts";
import type { ForeignNode } from "../environment.ts";
import { isUp } from "../membership/member_update.ts";

/** Refusals are reported only if they last this long. Brief ones precede an accepted offer. */
const REPORT_AFTER_MS = 1_500;
const EXPIRE_AFTER_MS = 15_000;

/** Seeds are exempt from this limit, because the configuration bounds their number. */
const MAX_NODES = 8;

interface Refusals {
  readonly node: ForeignNode;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
}

/** Reports the nodes with which a join keeps failing, because they are in another cluster. */
export class ForeignNodes {
  readonly #context: SwimContext;
  readonly #refusalsByAddress = new Map<string, Refusals>();
  #reported: readonly ForeignNode[] = [];

  constructor(context: SwimContext) {
    this.#context = context;
  }

  recordRefusal(node: ForeignNode): void {
    const previous = this.#refusalsByAddress.get(node.address);
    const hasRoom = previous !== undefined || this.#refusalsByAddress.size < MAX_NODES;
    if (!node.isSeed && (!hasRoom || previous?.node.isSeed === true)) {
      return;
    }

    const nowMs = this.#context.environment.uptimeMs();
    const firstAtMs = previous?.firstAtMs ?? nowMs;
    this.#refusalsByAddress.set(node.address, { node, firstAtMs, lastAtMs: nowMs });
  }

  /** Drops the nodes that have given up or have joined after all, and reports any change. */
  report(): void {
    const { environment, table } = this.#context;
    for (const [address, { node, lastAtMs }] of this.#refusalsByAddress) {
      const member = table.get(node.id);
      const hasJoined = member !== undefined && isUp(member.update);
      if (hasJoined || environment.uptimeMs() - lastAtMs > EXPIRE_AFTER_MS) {
        this.#refusalsByAddress.delete(address);
      }
    }

    const nodes = [...this.#refusalsByAddress.values()]
      .filter(({ firstAtMs, lastAtMs }) => lastAtMs - firstAtMs >= REPORT_AFTER_MS)
      .map(({ node }) => node);
    if (!isDeepStrictEqual(nodes, this.#reported)) {
      this.#reported = nodes;
      environment.notify({ type: "foreign-nodes", nodes });
    }
  }
}
