import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { parsePositive } from "@dnd/harness";

export type Options = ReturnType<typeof parseOptions>;

/** Parses the flags, which `main.ts` describes. */
export function parseOptions() {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: {
      keys: text,
      rate: text,
      nodes: text,
      phases: text,
      "steady-seconds": text,
      "limit-seconds": text,
      "expiring-keys": text,
      "data-dir": text,
      "memory-mib": text,
      "open-files": text,
      report: text,
    },
  });
  const integer = (flag: keyof typeof values) => {
    const value = values[flag];
    return value === undefined ? undefined : Math.ceil(parsePositive(`--${flag}`, value));
  };

  const phases = values.phases?.split(",") ?? [];
  if (phases.includes("leave") && !phases.slice(0, phases.indexOf("leave")).includes("join")) {
    throw new RangeError(`No node can leave in --phases ${values.phases}: put join before leave`);
  }

  const keys = integer("keys") ?? 2_000_000;
  const nodes = integer("nodes") ?? 3;
  const timestamp = new Date().toISOString().replaceAll(":", "-");
  return {
    keys,
    nodes,
    rate: integer("rate") ?? 500,
    phases: values.phases,
    steadySeconds: integer("steady-seconds") ?? 60,
    limitSeconds: integer("limit-seconds") ?? 900,
    expiringKeys: integer("expiring-keys") ?? Math.ceil(keys / 10),
    dataDir: resolve(values["data-dir"] ?? join(tmpdir(), `dnd-bench-service-${nodes}`)),
    memoryMib: integer("memory-mib"),
    openFiles: integer("open-files"),
    report: values.report ?? `.reports/service/${timestamp}.json`,
  };
}
