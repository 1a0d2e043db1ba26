// The load generators and clients that only the benchmarks need. Their targets install them into
// tools/on_demand/bench, so the build cannot rely on their types: each user declares what it calls.
import { createRequire } from "node:module";

const require = createRequire(new URL("../../on_demand/bench/", import.meta.url));

export function loadClient<T>(specifier: string): T {
  return require(specifier) as T;
}
