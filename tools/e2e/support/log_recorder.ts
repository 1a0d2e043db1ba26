import type { Logger } from "@dnd/server";

export interface LogRecorder {
  logger: Logger;
  /** Whether the node has logged a warning with all of these fields. */
  hasWarning: (fields: Record<string, unknown>) => boolean;
}

/**
 * Records a node's warnings. When a node refuses to do something, its warning is the only event
 * that a test can wait for.
 */
export function recordWarnings(): LogRecorder {
  const warnings: Record<string, unknown>[] = [];
  const ignore = () => {};
  const warn = (fields: object) => {
    warnings.push({ ...fields });
  };

  return {
    logger: { trace: ignore, debug: ignore, info: ignore, warn, error: ignore },
    hasWarning(fields) {
      const expected = Object.entries(fields);
      return warnings.some((warning) => expected.every(([name, value]) => warning[name] === value));
    },
  };
}
