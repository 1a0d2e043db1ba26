// A pod that writes new keys at quorum through the Service, and logs each result.
import { eventually } from "@dnd/harness";
import { expect } from "chai";
import type { Operator } from "./operator.ts";

/** The pod ends by itself if the check is killed. */
const MAX_SECONDS = 7200;

const PROGRAM = `
  import { createClient } from "@dnd/client";
  const urls = ["http://db-dnd:6080"];
  const dnd = createClient({ urls, token: process.env.DND_TOKEN, consistency: "quorum" });
  setInterval(() => {
    const key = crypto.randomUUID();
    dnd.put(key, key).then(
      () => console.log("acknowledged", key),
      (error) => console.log("failed", error.message),
    );
  }, 200);`;

export interface WriteLog {
  keys: string[];
  failures: string[];
}

export async function startWriter(operator: Operator, container: object): Promise<void> {
  const securityContext = {
    runAsNonRoot: true,
    allowPrivilegeEscalation: false,
    capabilities: { drop: ["ALL"] },
    seccompProfile: { type: "RuntimeDefault" },
  };
  const command = ["node", "--input-type=module", "--eval", PROGRAM];
  const spec = {
    restartPolicy: "Never",
    activeDeadlineSeconds: MAX_SECONDS,
    terminationGracePeriodSeconds: 1,
    containers: [{ name: "writer", command, workingDir: "/dnd", securityContext, ...container }],
  };
  const pod = { apiVersion: "v1", kind: "Pod", metadata: { name: "writer" }, spec };

  await operator.run("kubectl replace --force -f -", JSON.stringify(pod));
  await eventually(async () => expect((await readWriteLog(operator)).keys).not.to.be.empty);
}

export async function readWriteLog(operator: Operator): Promise<WriteLog> {
  const log = await operator.run("kubectl logs writer");
  return {
    keys: log.match(/(?<=^acknowledged ).+/gm) ?? [],
    failures: log.match(/(?<=^failed ).+/gm) ?? [],
  };
}

export async function expectStored(operator: Operator, keys: readonly string[]): Promise<void> {
  const lines = (await operator.run("kubectl exec db-dnd-0 -- dnd export")).trim().split("\n");
  const entries = lines.map((line) => JSON.parse(line) as { key?: string; value?: string });
  const values = new Map(entries.map(({ key, value }) => [key, value]));

  const lost = keys.filter((key) => values.get(key)?.includes(key) !== true);
  expect(lost, "acknowledged keys that are missing").to.deep.equal([]);
}
