import { loadClient } from "../../clients.ts";
import { REQUEST_TIMEOUT_MS } from "./system.ts";

interface UndiciClient {
  request(options: object): Promise<{ statusCode: number; body: { text(): Promise<string> } }>;
  destroy(): Promise<void>;
}

const { Client } = loadClient<{ Client: new (url: string, options: object) => UndiciClient }>(
  "undici",
);

const JSON_HEADERS = { "content-type": "application/json" };
const MAX_ERROR_LENGTH = 200;

/** One keep-alive connection without pipelining. dnd and etcd's JSON gateway both use it. */
export class HttpConnection {
  readonly #client: UndiciClient;

  constructor(address: string) {
    this.#client = new Client(`http://${address}`, {
      headersTimeout: REQUEST_TIMEOUT_MS,
      bodyTimeout: REQUEST_TIMEOUT_MS,
    });
  }

  /** Resolves to the response body, and rejects unless the status is 2xx. */
  async send(method: string, path: string, body?: string): Promise<string> {
    const headers = body === undefined ? undefined : JSON_HEADERS;
    const response = await this.#client.request({ method, path, headers, body });
    const text = await response.body.text();

    if (response.statusCode >= 300) {
      throw new Error(`HTTP ${response.statusCode} ${text.slice(0, MAX_ERROR_LENGTH)}`);
    }
    return text;
  }

  close(): Promise<void> {
    return this.#client.destroy();
  }
}

/** Sends a JSON request over a connection of its own, and parses the response. */
export async function postJson<T>(address: string, path: string, body: unknown): Promise<T> {
  const connection = new HttpConnection(address);
  try {
    return JSON.parse(await connection.send("POST", path, JSON.stringify(body))) as T;
  } finally {
    await connection.close();
  }
}
