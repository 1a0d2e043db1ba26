// Checks the files in tools/deploy with the programs that consume them.
import { type ChildProcessWithoutNullStreams, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cp, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { DURATION_PATTERN } from "@dnd/api";
import { readDocs } from "@dnd/docs";
import { eventually, TEST_TIMEOUT_MS, waitUntilSettled } from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { expect } from "chai";
import { temporaryPath } from "../support/fixtures.ts";
import { requirePrograms } from "../support/prerequisites.ts";

const DEPLOY_DIRECTORY = fileURLToPath(new URL("../../deploy/", import.meta.url));

interface QueryResult {
  result: { value: [time: number, value: string] }[];
}

interface AlertRule {
  name: string;
  query: string;
  health: string;
  annotations: Record<string, string>;
}

interface GrafanaDashboard {
  panels: { targets?: { expr: string }[] }[];
}

describe("Monitoring with Prometheus", function () {
  this.timeout(TEST_TIMEOUT_MS);
  const directory = temporaryPath();
  const dataRoot = temporaryPath();
  let node: DndNode;
  let peer: DndNode;
  let prometheus: ChildProcessWithoutNullStreams | undefined;
  let prometheusAddress: string;

  before(async function () {
    requirePrograms(this, ["prometheus", "promtool"]);

    // An ephemeral node has no purge horizon.
    node = await createNode({ http: {}, dataDir: join(dataRoot, "node") });
    // A node without a peer has no RPC or anti-entropy metrics.
    peer = await createNode({ seeds: [node.gossipAddress], dataDir: join(dataRoot, "peer") });
    await waitUntilSettled([node, peer]);
    await node.put("key", "value");
    prometheus = await spawnPrometheus(directory, { target: node });
    prometheusAddress = await readListenAddress(prometheus);
  });

  after(async () => {
    if (prometheus?.kill("SIGKILL")) {
      await once(prometheus, "exit");
    }
    await peer?.close();
    await node?.close();
    await rm(dataRoot, { recursive: true, force: true });
    await rm(directory, { recursive: true, force: true });
  });

  async function callApi<T>(path: string): Promise<T> {
    const response = await fetch(`http://${prometheusAddress}/api/v1/${path}`);
    const { data } = (await response.json()) as { data: T };
    return data;
  }

  /** Returns the current value of each series that matches a PromQL expression. */
  async function query(expression: string): Promise<string[]> {
    const { result } = await callApi<QueryResult>(`query?query=${encodeURIComponent(expression)}`);
    return result.map(({ value: [, value] }) => value);
  }

  async function alertRules(): Promise<AlertRule[]> {
    const { groups } = await callApi<{ groups: { rules: AlertRule[] }[] }>("rules");
    return groups.flatMap((group) => group.rules);
  }

  it("exposes metrics that pass promtool's checks", async () => {
    const input = await node.metrics();

    const { status, stdout, stderr } = spawnSync("promtool", ["check", "metrics"], { input });

    expect({ status, output: `${stdout}${stderr}` }).to.deep.equal({ status: 0, output: "" });
  });

  it("scrapes a node", async () => {
    await eventually(async () => expect(await query("dnd_ready")).to.deep.equal(["1"]));
  });

  it("evaluates every alert rule without an error", async () => {
    await eventually(async () => {
      const rules = await alertRules();

      expect(rules).not.to.be.empty;
      expect(rules.filter(({ health }) => health !== "ok")).to.deep.equal([]);
    });
  });

  it("fires each alert for its fault, and none for a healthy node", async () => {
    const testFile = join(DEPLOY_DIRECTORY, "alerts_test.yaml");

    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", testFile]);

    expect(status, `${stdout}${stderr}`).to.equal(0);
    const testedAlerts = (await readFile(testFile, "utf8")).match(/\bDnd\w+/g);
    expect(testedAlerts).to.include.members((await alertRules()).map(({ name }) => name));
  });

  it("fires DndRequestsFail for each API of a node that fails operations", async () => {
    // A node that reaches no seed has no cluster, and fails every operation.
    const failing = await createNode({
      ephemeral: true,
      http: {},
      redisPort: 0,
      seeds: ["127.0.0.1:1"],
    });
    const { hostname, port } = new URL(`redis://${failing.redisAddress}`);
    const redis = connect(Number(port), hostname);
    let metrics: string;
    try {
      redis.write("GET key\r\n");
      await Promise.allSettled([
        once(redis, "data"),
        failing.get("key"),
        fetch(`http://${failing.httpAddress}/batch`, {
          method: "POST",
          headers: { "Content-Type": "application/json" },
          body: JSON.stringify({ ops: [{ op: "get", key: "key" }] }),
        }),
      ]);
      metrics = await failing.metrics();
    } finally {
      redis.destroy();
      await failing.close();
    }

    // promtool replays the node's counters as if the same had happened in each of 15 minutes.
    const counters = [...metrics.matchAll(/^(dnd_\w+_total)\{(.+)\} (\d+)$/gm)];
    const test = {
      interval: "1m",
      input_series: counters.map(([, name, labels, value]) => ({
        series: `${name}{job="dnd",${labels}}`,
        values: `0+${value}x15`,
      })),
      promql_expr_test: [
        {
          expr: 'count by (api) (ALERTS{alertname="DndRequestsFail", alertstate="firing"})',
          eval_time: "15m",
          exp_samples: ["http", "redis", "embedded"].map((api) => ({
            labels: `{api="${api}"}`,
            value: 1,
          })),
        },
      ],
    };
    const testFile = join(directory, "replay.json");
    const ruleFile = join(DEPLOY_DIRECTORY, "alerts.yaml");
    await writeFile(testFile, JSON.stringify({ rule_files: [ruleFile], tests: [test] }));

    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", testFile]);

    expect(status, `${stdout}${stderr}`).to.equal(0);
  });

  it("fires the documented backup alert unless all keys have a recent backup", async () => {
    const page = await readFile(
      join(DEPLOY_DIRECTORY, "../../packages/docs/monitoring.md"),
      "utf8",
    );
    const expr = /## Backups[^]*?```text\n([^]*?)```/.exec(page)?.[1];
    // Each series has ten days of hourly samples. That of a restarted node ends.
    const values = { fresh: "0+3600x240", stale: "3600x240", never: "0x240", gone: "0+3600x190" };
    const cases: [ages: Record<string, keyof typeof values>, firing: string[]][] = [
      [{}, ["{}"]],
      [{ "": "fresh" }, []],
      [{ "": "stale" }, ["{}"]],
      [{ red: "fresh", blue: "fresh", "": "stale" }, []],
      [{ red: "fresh", blue: "stale" }, ['{part="blue"}']],
      [{ red: "fresh", blue: "never" }, ['{part="blue"}']],
      [{ db1: "fresh", db4: "gone" }, ['{part="db4"}']],
      [{ red: "never", blue: "never", "": "fresh" }, []],
    ];
    const tests = cases.map(([ages, firing]) => ({
      interval: "1h",
      input_series: Object.entries(ages).map(([part, age]) => ({
        series: `dnd_last_backup_timestamp_seconds{kind="snapshot",part="${part}"}`,
        values: values[age],
      })),
      promql_expr_test: [
        {
          expr: `count by (part) (${expr})`,
          eval_time: "10d",
          exp_samples: firing.map((labels) => ({ labels, value: 1 })),
        },
      ],
    }));
    const testFile = join(directory, "backups.json");
    await writeFile(testFile, JSON.stringify({ evaluation_interval: "1h", tests }));

    const { status, stdout, stderr } = spawnSync("promtool", ["test", "rules", testFile]);

    expect(status, `${stdout}${stderr}`).to.equal(0);
  });

  it("links each alert to its own entry in the runbook", async () => {
    const rules = await alertRules();
    const runbook = readDocs("monitoring.md")?.body ?? "";
    const entries = [...runbook.matchAll(/<h3 id="(\w+)">(\w+)</g)];

    expect(
      rules.map(({ name, annotations }) => [name, annotations.runbook_url]),
    ).to.have.deep.members(
      entries.map(([, id, name]) => [name, `http://dnd:6080/docs/monitoring.md#${id}`]),
    );
  });

  it("uses only exported metrics in the alerts and the Grafana dashboard", async () => {
    const alertQueries = (await alertRules()).map((rule) => rule.query);
    const expressions = [...alertQueries, ...(await readGrafanaQueries())];
    // Every selector has a label matcher. Prometheus itself provides `up`.
    const used = expressions.flatMap((text) => text.match(/\w+(?=\{)/g) ?? []);
    const exported = [...exportedMetricNames(await node.metrics()), "up"];

    expect(used).not.to.be.empty;
    expect(used.filter((name) => !exported.includes(name))).to.deep.equal([]);
  });

  it("has data for every query of the Grafana dashboard, although nothing has failed", async () => {
    const expressions = await readGrafanaQueries();
    expect(expressions).not.to.be.empty;

    for (const expression of expressions) {
      await eventually(async () => expect(await query(expression), expression).not.to.be.empty);
    }
  });
});

// `npx nx run e2e:kubernetes-check` installs the chart and runs its pods.
describe("The Helm chart", () => {
  before(function () {
    requirePrograms(this, ["helm"]);
  });

  function lint(values: string) {
    const args = ["lint", "--strict", join(DEPLOY_DIRECTORY, "helm/dnd"), "--set", values];
    return spawnSync("helm", args, { encoding: "utf8" });
  }

  it("passes helm lint with and without its optional parts", () => {
    for (const isEnabled of [true, false]) {
      const parts = ["zones", "redis", "backup", "serviceMonitor", "podDisruptionBudget"];
      const switches = parts.map((part) => `${part}.enabled=${isEnabled}`);

      const { status, stdout } = lint(
        `${switches.join()},tls.secretName=${isEnabled ? "tls" : ""}`,
      );

      expect(status, stdout).to.equal(0);
    }
  });

  it("renames the init Job only if an upgrade changes its immutable pod", () => {
    function jobName(values: string): string | undefined {
      const args = ["template", "db", join(DEPLOY_DIRECTORY, "helm/dnd"), "--set", values];
      return /db-dnd-init-\w+/.exec(spawnSync("helm", args, { encoding: "utf8" }).stdout)?.[0];
    }

    const names = ["replicaCount=3", "replicaCount=1", "image.tag=next"].map(jobName);

    expect(new Set(names).size).to.equal(3);
    expect(jobName("logLevel=debug")).to.equal(names[0]);
  });

  it("tells the guard whether an upgrade restarts the pods", () => {
    function checksum(values: string): string | undefined {
      const args = ["template", "db", join(DEPLOY_DIRECTORY, "helm/dnd"), "--set", values];
      return /podChecksum: "\w+"/.exec(spawnSync("helm", args, { encoding: "utf8" }).stdout)?.[0];
    }

    expect(checksum("replicaCount=4")).to.equal(checksum("replicaCount=3"));
    expect(checksum("logLevel=debug")).not.to.equal(checksum("replicaCount=3"));
  });

  describe("on the Redis Cluster port", () => {
    function advertised(release: string, ...flags: string[]): string[] {
      const chart = join(DEPLOY_DIRECTORY, "helm/dnd");
      const args = ["template", release, chart, "-n", "shop", "--set", "redis.enabled=true"];
      const { status, stdout } = spawnSync("helm", [...args, ...flags], { encoding: "utf8" });
      expect(status).to.equal(0);
      return stdout.match(/(?<=name: DND_REDIS_CLUSTER_ADVERTISE\s+value: )\S+/g) ?? [];
    }

    it("advertises a name that outlasts the pod's address", () => {
      expect(advertised("db")).to.deep.equal(["$(DND_NAME).db-dnd-nodes.shop.svc"]);
    });

    it("advertises no name that is too long for a node", () => {
      expect(advertised("x".repeat(53))).to.deep.equal([]);
    });

    it("lets extraEnv replace the name", () => {
      const variable = "extraEnv[0].name=DND_REDIS_CLUSTER_ADVERTISE,extraEnv[0].value=other";
      expect(advertised("db", "--set", variable)).to.deep.equal(["other"]);
    });
  });

  it("leaves secrets and exports in its directory out of a package", async () => {
    const chart = temporaryPath();
    await cp(join(DEPLOY_DIRECTORY, "helm/dnd"), chart, { recursive: true });
    for (const name of ["keys", "tokens", ".env", "ca.key", "key.pem", "scripts/backup.ndjson"]) {
      await writeFile(join(chart, name), "private content");
    }

    const command = "helm package . && tar -xzOf dnd-*.tgz";
    const { stdout } = spawnSync("sh", ["-c", command], { cwd: chart, encoding: "utf8" });
    await rm(chart, { recursive: true });

    expect(stdout).to.include("dnd export").and.not.to.include("private content");
  });

  it("rejects misspelled and invalid values", () => {
    for (const value of ["replicas=5", "replicaCount=0", "backup.keep=0", "replaceAfter=soon"]) {
      expect(lint(value).stdout, value).to.include("values don't meet the specifications");
    }
  });
});

describe("The schema of the Helm chart", () => {
  it("takes the same durations as a node", async () => {
    const schema = await readFile(join(DEPLOY_DIRECTORY, "helm/dnd/values.schema.json"), "utf8");

    expect(JSON.parse(schema)).to.have.nested.property(
      "properties.replaceAfter.pattern",
      `^off$|${DURATION_PATTERN.source}`,
    );
  });
});

describe("The systemd unit", () => {
  it("passes systemd-analyze without a warning", function () {
    requirePrograms(this, ["systemd-analyze"]);

    const unit = join(DEPLOY_DIRECTORY, "dnd.service");
    const { status, stderr } = spawnSync("systemd-analyze", ["verify", unit], { encoding: "utf8" });

    expect({ status, stderr }).to.deep.equal({ status: 0, stderr: "" });
  });
});

async function spawnPrometheus(
  directory: string,
  { target }: { target: DndNode },
): Promise<ChildProcessWithoutNullStreams> {
  const configFile = join(directory, "prometheus.json");
  const config = {
    global: { scrape_interval: "1s", evaluation_interval: "1s" },
    rule_files: [join(DEPLOY_DIRECTORY, "alerts.yaml")],
    scrape_configs: [{ job_name: "dnd", static_configs: [{ targets: [target.httpAddress] }] }],
  };
  await mkdir(directory);
  await writeFile(configFile, JSON.stringify(config));

  return spawn("prometheus", [
    `--config.file=${configFile}`,
    `--storage.tsdb.path=${directory}`,
    "--web.listen-address=127.0.0.1:0",
  ]);
}

async function readListenAddress({ stderr }: ChildProcessWithoutNullStreams): Promise<string> {
  for await (const line of createInterface({ input: stderr })) {
    const address = /msg="Listening on".* address=(\S+)/.exec(line)?.[1];
    if (address !== undefined) {
      return address;
    }
  }

  throw new Error("Prometheus exited before it listened");
}

/** Returns the series names that a metrics page declares, even if they have no samples yet. */
function exportedMetricNames(page: string): string[] {
  return [...page.matchAll(/^# TYPE (\w+) (\w+)$/gm)].flatMap(([, name = "", type]) =>
    type === "histogram" ? [`${name}_bucket`, `${name}_count`, `${name}_sum`] : [name],
  );
}

/** Returns the PromQL of every panel, with Grafana's variables filled in. */
async function readGrafanaQueries(): Promise<string[]> {
  const json = await readFile(join(DEPLOY_DIRECTORY, "grafana.json"), "utf8");
  const { panels } = JSON.parse(json) as GrafanaDashboard;

  return panels
    .flatMap(({ targets = [] }) => targets)
    .map(({ expr }) => expr.replaceAll("$__rate_interval", "1m").replaceAll(/\$\w+/g, ".*"));
}
