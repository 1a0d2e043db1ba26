// Rewrites reference.md in @dnd/docs. Run it with `npx nx run reference:generate`.
import { writeFile } from "node:fs/promises";
import { REFERENCE_PAGE_URL, renderReference } from "./reference.ts";

await writeFile(REFERENCE_PAGE_URL, await renderReference());
