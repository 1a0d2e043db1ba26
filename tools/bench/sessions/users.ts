// The users of a web application, and the calls that express-session makes to its store for them.
//
// Nobody really waits between page views. Instead, a pause is added to the expiry time that the
// user asks for, so a renewal extends the session by as much as it would after a real pause.
import assert from "node:assert/strict";
import { randomBytes, randomInt } from "node:crypto";
import type { RedisStore } from "connect-redis";
import type { SessionData } from "express-session";

export const MAX_AGE_MS = 24 * 3_600_000;
const MAX_READING_MS = 30_000;
const ABSENCE_MS = 3_600_000;
const MEAN_PAGES_PER_VISIT = 5;

const LOGOUT_PROBABILITY = 0.02;
const CHANGE_PROBABILITY = 0.1;

/** In Base64 and with the cookie, this makes a session of about 1 kB. */
const CONTENT_BYTES = 680;

export type Page = "login" | "read" | "change" | "logout";

export class User {
  #sessionId = "";
  #content = "";
  #isLoggedIn = false;
  #expiresAt = Date.now() + MAX_AGE_MS;

  /** Pauses, either to read or until the next visit, and chooses the page that follows. */
  advance(): Page {
    const isVisitOver = randomInt(MEAN_PAGES_PER_VISIT) === 0;
    this.#expiresAt += isVisitOver ? ABSENCE_MS : randomInt(MAX_READING_MS);

    if (!this.#isLoggedIn) {
      return "login";
    }
    const draw = Math.random();
    if (draw < LOGOUT_PROBABILITY) {
      return "logout";
    }
    return draw < LOGOUT_PROBABILITY + CHANGE_PROBABILITY ? "change" : "read";
  }

  /** Rejects if the stored session is not the one that this user saved last. */
  async view(page: Page, store: RedisStore): Promise<void> {
    if (page === "login") {
      this.#sessionId = randomBytes(24).toString("base64url");
    } else {
      const stored = (await store.get(this.#sessionId)) as { content: string } | null;
      assert.equal(stored?.content, this.#content, "A session is missing or stale");
    }

    if (page === "read") {
      await store.touch(this.#sessionId, this.#session());
    } else if (page === "logout") {
      await store.destroy(this.#sessionId);
    } else {
      this.#content = randomBytes(CONTENT_BYTES).toString("base64");
      await store.set(this.#sessionId, this.#session());
    }
    this.#isLoggedIn = page !== "logout";
  }

  #session(): SessionData & { content: string } {
    const cookie = { originalMaxAge: MAX_AGE_MS, expires: new Date(this.#expiresAt) };
    return { cookie, content: this.#content };
  }
}
