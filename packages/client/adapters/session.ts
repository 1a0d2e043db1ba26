/**
 * Session stores for express-session and koa-session, so that all servers of a web application
 * share their sessions. Each store needs only its own framework to be installed.
 *
 * @module
 */
export { DndStore } from "./express_session.ts";
export { type KoaStore, type KoaStoreCall, koaStore } from "./koa_session.ts";
export type { SessionOptions } from "./session_storage.ts";
