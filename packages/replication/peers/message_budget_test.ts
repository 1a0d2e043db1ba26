import { DndError } from "@dnd/api";
import { expect } from "chai";
import { MAX_MESSAGE_BYTES } from "../rpc/transport.ts";
import { MessageBudget } from "./message_budget.ts";

describe("MessageBudget", () => {
  const realNow = performance.now.bind(performance);
  let now: number;
  let budget: MessageBudget;

  beforeEach(() => {
    now = 0;
    performance.now = () => now;
    budget = new MessageBudget();
  });
  afterEach(() => (performance.now = realNow));

  /** Sends an empty message, and then full ones. */
  function sendOver({ bytesPerMs = Infinity, roundTripMs = 1, serviceMs = 0 }): void {
    for (let count = 0; count < 15; count++) {
      const bytes = count === 0 ? 0 : budget.bytes;
      const message = budget.begin("Repair", bytes);
      now += roundTripMs + serviceMs + bytes / bytesPerMs;
      message.succeed(0, serviceMs);
    }
  }

  it("follows the bandwidth down and up", () => {
    sendOver({});
    sendOver({ bytesPerMs: 625 });
    expect(budget.bytes).to.be.closeTo(250_000, 5_000);

    sendOver({ bytesPerMs: 32 });
    expect(budget).to.include({ bytes: 16_384, concurrency: 1 });

    sendOver({});
    expect(budget).to.include({ bytes: MAX_MESSAGE_BYTES, concurrency: 2 });
  });

  it("does not take a distant or busy peer for a narrow link", () => {
    sendOver({ roundTripMs: 600 });
    sendOver({ roundTripMs: 600, serviceMs: 2_000 });
    expect(budget.bytes).to.equal(MAX_MESSAGE_BYTES);
  });

  it("shrinks after a lost message, but not after a refused one", () => {
    budget.begin("Repair", 40_000).fail(new DndError("storage-full", "Full"));
    expect(budget.mayNotPass({ size: 1_000_000 })).to.equal(false);

    budget.begin("Repair", 40_000).fail(new DndError("timeout", "Silent"));
    expect(budget.bytes).to.equal(10_000);
    expect(budget.mayNotPass({ size: 40_000 })).to.equal(true);
  });

  it("starts small again after a long pause", () => {
    const initialBytes = budget.bytes;
    sendOver({});
    now += 120_000;
    expect(budget.bytes).to.equal(initialBytes);
  });
});
