// The commands that express-session sends through connect-redis for one user of a web application.
//
// Nobody really waits between page views. Instead, a pause is added to the expiry time that the
// user asks for, so a renewal extends the session by as much as it would after a real pause.
import { randomBytes, randomInt, randomUUID } from "node:crypto";
import { check } from "./checked_commands.ts";
import { VALUE_BYTES } from "./data_set.ts";
import type { Life } from "./lives.ts";

export const MAX_AGE_MS = 24 * 3_600_000;
const MAX_READING_MS = 30_000;
const ABSENCE_MS = 3_600_000;
const MEAN_PAGES_PER_VISIT = 5;

const LOGOUT_PROBABILITY = 0.02;
const CHANGE_PROBABILITY = 0.1;

export type Page = "read" | "change" | "logout";

/** A user logs in, and views pages until one of them is the logout. */
export function* pageViews(choosePage: () => Page = randomPage): Life {
  const key = `sess:${randomUUID()}`;
  let expiresAt = Date.now() + MAX_AGE_MS;
  const ttlSeconds = () => Math.ceil((expiresAt - Date.now()) / 1000);

  let content = randomBytes(VALUE_BYTES);
  yield ["set", key, content, "ex", ttlSeconds()];

  for (;;) {
    yield "idle";
    const isNewVisit = randomInt(MEAN_PAGES_PER_VISIT) === 0;
    expiresAt += isNewVisit ? ABSENCE_MS : randomInt(MAX_READING_MS);

    const { value } = yield ["get", key];
    check(value instanceof Buffer && value.equals(content), "missing or stale session", key);

    switch (choosePage()) {
      case "read":
        yield ["expire", key, ttlSeconds()];
        break;
      case "change":
        content = randomBytes(VALUE_BYTES);
        yield ["set", key, content, "ex", ttlSeconds()];
        break;
      case "logout":
        yield ["del", key];
        return undefined;
    }
  }
}

function randomPage(): Page {
  const choice = Math.random();
  if (choice < LOGOUT_PROBABILITY) {
    return "logout";
  }
  return choice < LOGOUT_PROBABILITY + CHANGE_PROBABILITY ? "change" : "read";
}
