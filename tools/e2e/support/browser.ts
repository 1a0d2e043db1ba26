import { type Browser, chromium } from "playwright-core";
import { findProgram, skip } from "./prerequisites.ts";

/** Starts the installed Chromium, or skips the suite if there is none. */
export function launchBrowser(context: Mocha.Context): Promise<Browser> {
  const executablePath =
    findProgram("chromium") ??
    findProgram("google-chrome") ??
    skip(context, "this test needs chromium or google-chrome");

  return chromium.launch({ executablePath });
}
