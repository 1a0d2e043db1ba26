// Rewrites reference.md in @dnd/docs, and the list of commands in redis.md. Run it with
// `npx nx run reference:generate`.
import { writeFile } from "node:fs/promises";
import { REDIS_PAGE_URL, renderRedisPage } from "./redis_reference.ts";
import { REFERENCE_PAGE_URL, renderReference } from "./reference.ts";

await writeFile(REFERENCE_PAGE_URL, await renderReference());
await writeFile(REDIS_PAGE_URL, await renderRedisPage());
