// Koa with its router and no store. It answers every GET with the same value.
import process from "node:process";
import Router from "@koa/router";
import Koa from "koa";
import { HOST, randomValue } from "./system.ts";

const value = Buffer.from(JSON.stringify(randomValue()));

const router = new Router().get("/kv/:key", (context) => {
  context.set("Content-Type", "application/json");
  context.body = value;
});

const app = new Koa().use(router.routes());
// wrk resets its connections at the end of a run, and counts any other failure itself.
app.silent = true;
app.listen(Number(process.argv[2]), HOST);
