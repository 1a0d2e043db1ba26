// `/grants`: what the caller's own token allows, so that a user interface can offer only that.
import type { WireGrants } from "@dnd/api";
import { z } from "zod";
import { defineRoute, jsonResponse, type Route } from "../../route.ts";
import { nameSchemas } from "../../schemas.ts";

const grantsSchema = z.strictObject({
  read: z.array(z.string()).describe("Prefixes of the keys that the caller may read"),
  write: z.array(z.string()).describe("Prefixes of the keys that it may also write"),
  admin: z.array(z.string()).describe("The empty prefix for an admin, and otherwise nothing"),
});

nameSchemas({ Grants: grantsSchema });

export function grantsRoute(): Route {
  return defineRoute({
    operationId: "getGrants",
    method: "get",
    path: "/grants",
    summary: "List the permissions of the caller",
    description: "Any valid token may ask. The empty prefix covers all keys, and the cluster.",
    op: "routing",
    role: "read",
    scope: "none",
    responses: { 200: jsonResponse("The prefixes of each role", grantsSchema) },
    handle(ctx) {
      ctx.body = ctx.state.grants satisfies WireGrants;
    },
  });
}
