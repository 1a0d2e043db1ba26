// How hinted handoff and repair sessions transfer values, in either direction. Messages have a
// limited size, and omit the values that another sender has claimed (replica/inbound_values.ts).
import { clearInterval, setInterval, sleep, SLICE_ENTRIES } from "@dnd/async";
import type { KeyVersion, Messages } from "@dnd/protocol";
import { CLAIM_MS } from "../replica/inbound_values.ts";
import { countFitting, headerBytes } from "../replica/message_size.ts";
import { BACKGROUND_MESSAGE_BYTES } from "../rpc/transport.ts";

/** The number of messages in flight. The second uses the link while the first is being stored. */
export const CONCURRENT_TRANSFERS = 2;

/** Below either size, values are sent without an offer, which would cost about as much. */
const MIN_OFFERED_AVERAGE_BYTES = 200;
const MIN_OFFERED_BYTES = 2_000;

const RENEWAL_INTERVAL_MS = CLAIM_MS / 4;

/**
 * The delays before values that another sender has claimed are offered again. They are short,
 * because a waiting repair session blocks its maintenance cycle.
 */
const RETRY_DELAYS_MS = [0, 50, 200, 750, 1_000, 1_000];

export interface ValueTransfer {
  /** Asks the receiver which values it needs. If absent, every value is sent. */
  offer?: ((request: Messages["OfferRequest"]) => Promise<Messages["OfferResponse"]>) | undefined;
  /** Moves the current entries of these keys to the receiver. */
  send: (keys: string[]) => Promise<void>;
  /** Called with the offered keys that the receiver already has. */
  onStored?(keys: string[]): void;
  signal?: AbortSignal | undefined;
}

/** @returns the values that are still claimed by other senders, and may yet fail to arrive */
export async function transferValues(
  values: readonly KeyVersion[],
  transfer: ValueTransfer,
): Promise<KeyVersion[]> {
  let claimed = await sendUnclaimed(values, transfer);
  for (const delayMs of RETRY_DELAYS_MS) {
    if (claimed.length > 0) {
      await sleep(delayMs);
      claimed = await sendUnclaimed(claimed, transfer);
    }
  }
  return claimed;
}

async function sendUnclaimed(
  values: readonly KeyVersion[],
  transfer: ValueTransfer,
): Promise<KeyVersion[]> {
  const remaining = [...values];
  const claimed: KeyVersion[] = [];
  const sizeOf = (value: KeyVersion) => headerBytes(value) + (value.size ?? 0);

  while (remaining.length > 0) {
    transfer.signal?.throwIfAborted();
    const count = countFitting(remaining.slice(0, SLICE_ENTRIES), BACKGROUND_MESSAGE_BYTES, sizeOf);
    claimed.push(...(await sendMessage(remaining.splice(0, count), transfer)));
  }
  return claimed;
}

async function sendMessage(versions: KeyVersion[], transfer: ValueTransfer): Promise<KeyVersion[]> {
  const { offer } = transfer;
  const keys = versions.map(({ key }) => key);
  const bytes = versions.reduce((sum, { size = 0 }) => sum + size, 0);
  const minBytes = Math.max(MIN_OFFERED_BYTES, MIN_OFFERED_AVERAGE_BYTES * keys.length);
  if (offer === undefined || bytes < minBytes) {
    await transfer.send(keys);
    return [];
  }

  const response = await offer({ versions, renewedKeys: [] });
  const stored = new Set(response.stored);
  const wanted = new Set(response.wanted);
  transfer.onStored?.(keys.filter((_, position) => stored.has(position)));

  const wantedKeys = keys.filter((_, position) => wanted.has(position));
  if (wantedKeys.length > 0) {
    // Renew the claims during the transfer. Ignoring a failed renewal is safe: at worst, another
    // sender transfers the same values.
    const renew = () => void offer({ versions: [], renewedKeys: wantedKeys }).catch(() => {});
    const timer = setInterval(renew, RENEWAL_INTERVAL_MS);
    await transfer.send(wantedKeys).finally(() => clearInterval(timer));
  }
  return versions.filter((_, position) => !stored.has(position) && !wanted.has(position));
}
