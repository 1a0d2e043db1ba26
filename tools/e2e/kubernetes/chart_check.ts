// Installs the Helm chart on a real control plane, and runs its pods as local processes. The tests
// are the steps of one scenario, which runs on an IPv4-only and on an IPv6-only cluster. Run them
// with `npx nx run e2e:chart-check`, which provides an empty network namespace.
import assert from "node:assert/strict";
import { readdir, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { type Client, createClient } from "@dnd/client";
import {
  eventually,
  GENEROUS_TIMEOUT,
  type IpFamily,
  NamespaceNetwork,
  TEST_TIMEOUT_MS,
} from "@dnd/harness";
import { expect } from "chai";
import { requirePrograms } from "../support/prerequisites.ts";
import { authority, CONTROL_PLANE_PROGRAMS, ControlPlane } from "./control_plane.ts";
import { type Pod, PodRunner, type RunningPod } from "./pod_runner.ts";

const CHART = fileURLToPath(new URL("../../../deploy/helm/dnd", import.meta.url));
const ZONE_LABEL = "topology.kubernetes.io/zone";
const NODE_SELECTOR = "app.kubernetes.io/component=node";
const INIT_SELECTOR = "app.kubernetes.io/instance=db,app.kubernetes.io/component=init";
const POD_NAMES = ["db-dnd-0", "db-dnd-1", "db-dnd-2", "db-dnd-3"];

/** Helm allows no longer name. */
const OTHER_RELEASE = "x".repeat(53);

/** Most of the machines are in one zone, so that spreading by machine alone would be uneven. */
const MACHINES = ["a", "a", "a", "a", "b", "c"].map((zone, index) => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: {
    name: `machine-${index}`,
    labels: { [ZONE_LABEL]: zone, "kubernetes.io/hostname": `machine-${index}` },
  },
  status: { capacity: { cpu: "8", memory: "32Gi", pods: "100" } },
}));

const VOLUMES = Array.from({ length: 10 }, (_, index) => ({
  apiVersion: "v1",
  kind: "PersistentVolume",
  metadata: { name: `volume-${index}` },
  spec: {
    capacity: { storage: "50Gi" },
    accessModes: ["ReadWriteOnce"],
    hostPath: { path: `/volumes/${index}` },
  },
}));

const SERVICE_MONITOR_DEFINITION = {
  apiVersion: "apiextensions.k8s.io/v1",
  kind: "CustomResourceDefinition",
  metadata: { name: "servicemonitors.monitoring.coreos.com" },
  spec: {
    group: "monitoring.coreos.com",
    scope: "Namespaced",
    names: { kind: "ServiceMonitor", plural: "servicemonitors" },
    versions: [
      {
        name: "v1",
        served: true,
        storage: true,
        schema: {
          openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true },
        },
      },
    ],
  },
};

for (const family of ["IPv4", "IPv6"] as const) {
  describe(`The Helm chart on an ${family} cluster`, function () {
    defineScenario.call(this, family);
  });
}

function defineScenario(this: Mocha.Suite, family: IpFamily): void {
  this.timeout(TEST_TIMEOUT_MS);
  this.bail(true);
  const kubernetes = new ControlPlane();
  const running = new Map<string, RunningPod>();
  let network: NamespaceNetwork | undefined;
  let runner: PodRunner;
  let secret: Record<string, string>;
  let client: Client;

  before(async function () {
    requirePrograms(this, CONTROL_PLANE_PROGRAMS);

    network = await NamespaceNetwork.create(family);
    runner = new PodRunner(kubernetes, network);
    await kubernetes.start(network.address);
    await kubernetes.run(
      "kubectl label namespace default pod-security.kubernetes.io/enforce=restricted",
    );
    await kubernetes.create([...MACHINES, ...VOLUMES]);
    await runner.prepare();
  });

  after(async () => {
    await runner?.stop();
    await kubernetes.stop();
    await network?.close();
  });

  function upgrade(values: string): Promise<string> {
    return kubernetes.run(`helm upgrade db ${CHART} --reuse-values --set ${values}`);
  }

  function errorOf(command: Promise<unknown>): Promise<string> {
    return command.then(() => "no error", String);
  }

  function waitForPods(selector: string, count: number): Promise<Pod[]> {
    return eventually(async () => {
      const { items } = await kubernetes.get<{ items: Pod[] }>(
        `pods -l ${selector} --field-selector spec.nodeName!=`,
      );
      expect(items).to.have.length(count);
      return items;
    });
  }

  async function startPod(name: string, command?: string[]): Promise<RunningPod> {
    return runner.start(await kubernetes.get<Pod>(`pod/${name}`), command);
  }

  /** Runs a command in a pod, like `kubectl exec`, and returns its output if it succeeds. */
  async function exec(name: string, command: string): Promise<string> {
    const { exitCode, output } = await (await startPod(name, command.split(" "))).exited;
    expect(exitCode, output).to.equal(0);
    return output;
  }

  function urlOf(podName: string): string {
    return `http://${authority(runner.addressOf(podName), 6080)}`;
  }

  function connectClient(): void {
    client = createClient({ urls: [urlOf("db-dnd-0")], token: secret["write-token"] });
  }

  async function waitUntilHealthy(memberCount: number): Promise<void> {
    await eventually(async () => {
      const { members } = await client.cluster();
      expect(members.map(({ state }) => state)).to.deep.equal(Array(memberCount).fill("alive"));
      expect(await client.ring()).to.include({ health: "healthy", pendingPartitions: 0 });
    });
  }

  async function waitForProbes(name: string): Promise<void> {
    const [container] = (await kubernetes.get<Pod>(`pod/${name}`)).spec.containers;
    await eventually(async () => {
      for (const probe of [container.livenessProbe, container.readinessProbe]) {
        expect((await fetch(`${urlOf(name)}${probe?.httpGet.path}`)).status).to.equal(200);
      }
    });
  }

  async function runJob(name: string): RunningPod["exited"] {
    const [pod] = await waitForPods(`job-name=${name}`, 1);
    return (await runner.start(pod as Pod)).exited;
  }

  async function runInitJob(): RunningPod["exited"] {
    const command = `kubectl get jobs -l ${INIT_SELECTOR} -o jsonpath={.items[*].metadata.name}`;
    return runJob(await kubernetes.run(command));
  }

  /** Reports a pod's readiness, as its kubelet would. */
  async function setReady(
    name: string,
    status: "True" | "False",
    { started = true } = {},
  ): Promise<void> {
    const conditions = [{ type: "Ready", status, lastTransitionTime: new Date() }];
    const podIP = runner.addressOf(name);
    const containerStatuses = [{ name: "dnd", started }];
    const patch = JSON.stringify({
      status: { phase: "Running", podIP, conditions, containerStatuses },
    });
    await kubernetes.run(`kubectl patch pod ${name} --subresource=status -p '${patch}'`);
  }

  it("enforces the restricted Pod Security Standard", async () => {
    const error = await errorOf(kubernetes.run("kubectl run plain --image=dnd"));

    expect(error).to.include("violates PodSecurity");
  });

  it("spreads the pods across zones, and labels each with its zone", async () => {
    const values = "replicaCount=4,zones.enabled=true,backup.enabled=true,backup.keep=2";
    await kubernetes.run(`helm install db ${CHART} --set ${values},redis.enabled=true`);

    const pods = await waitForPods(`app.kubernetes.io/instance=db,${NODE_SELECTOR}`, 4);

    const zones = new Set(pods.map(({ metadata }) => metadata.labels[ZONE_LABEL]));
    expect([...zones]).to.have.members(["a", "b", "c"]);
  });

  it("gives a second release its own pods, cluster name and key", async () => {
    await kubernetes.run(`helm install ${OTHER_RELEASE} ${CHART} --set backup.enabled=true`);

    const [pod] = await waitForPods(
      `app.kubernetes.io/instance=${OTHER_RELEASE},${NODE_SELECTOR}`,
      3,
    );

    const name = pod?.metadata.name.replace(/-0$/, "") ?? "";
    const clusterName = pod?.spec.containers[0].env.find(({ name }) => name === "DND_CLUSTER");
    expect(clusterName?.value).to.equal(`default.${name}`);
    secret = await runner.readSecret("db-dnd");
    expect((await runner.readSecret(name))["keys"]).not.to.equal(secret["keys"]);
  });

  it("keeps an edited Secret, and restarts no pod, in an unrelated upgrade", async () => {
    const readGeneration = () =>
      kubernetes.run("kubectl get statefulset db-dnd -o jsonpath={.metadata.generation}");
    const generation = await readGeneration();
    secret["tokens"] += "read a-token-added-by-the-operator\n";
    const patch = JSON.stringify({ stringData: { tokens: secret["tokens"] } });
    await kubernetes.run(`kubectl patch secret db-dnd -p '${patch}'`);

    await upgrade("backup.activeDeadlineSeconds=3600");

    expect(await runner.readSecret("db-dnd")).to.deep.equal(secret);
    expect(await readGeneration()).to.equal(generation);
  });

  it("creates a ServiceMonitor only once its definition exists", async () => {
    expect(await errorOf(upgrade("serviceMonitor.enabled=true"))).to.include("CRDs are installed");

    await kubernetes.create([SERVICE_MONITOR_DEFINITION]);
    await eventually(() => upgrade("serviceMonitor.enabled=true"));

    const { spec } = await kubernetes.get<{ spec: { selector: { matchLabels: object } } }>(
      "servicemonitor/db-dnd",
    );
    const selector = Object.entries(spec.selector.matchLabels).map((pair) => pair.join("="));
    const services = await kubernetes.run(`kubectl get services -l ${selector.join()} -o name`);
    expect(services).to.equal("service/db-dnd-nodes\n");
  });

  it("refuses to start a node whose pod has no zone", async () => {
    const pod = await kubernetes.get<Pod>("pod/db-dnd-0");
    delete pod.metadata.labels[ZONE_LABEL];

    const { exitCode, output } = await (await runner.start(pod)).exited;

    expect(exitCode).to.equal(2);
    expect(output).to.include("DND_ZONE");
  });

  it("serves no data on a pod whose seed resolves only to itself", async () => {
    running.set("db-dnd-0", await startPod("db-dnd-0"));
    connectClient();

    await eventually(async () => {
      const { issues = [] } = await client.readiness();
      expect(issues.map(({ code }) => code)).to.include("awaiting-cluster");
    });
    await assert.rejects(client.put("user/1", "Jill", GENEROUS_TIMEOUT), { code: "not-ready" });
  });

  it("founds one cluster that knows its zones and passes its probes", async () => {
    const init = runInitJob();
    for (const name of POD_NAMES.slice(1)) {
      running.set(name, await startPod(name));
    }

    const { exitCode, output } = await init;
    expect(exitCode, output).to.equal(0);
    expect(output).to.include("Founded");
    await waitUntilHealthy(4);

    const { members } = await client.ring();
    expect([...new Set(members.map(({ zone }) => zone))]).to.have.members(["a", "b", "c"]);
    const [container] = (await kubernetes.get<Pod>("pod/db-dnd-0")).spec.containers;
    expect(container.readinessProbe?.httpGet.path).to.equal("/health/ready?quorum=true");
    await Promise.all(POD_NAMES.map(waitForProbes));
    await client.put("user/1", "Jack", { w: "all", ...GENEROUS_TIMEOUT });
  });

  it("publishes the ready pods in both Services", async () => {
    for (const name of POD_NAMES) {
      await setReady(name, "True");
    }

    for (const service of ["db-dnd", "db-dnd-nodes"]) {
      await eventually(async () => {
        const addresses = await kubernetes.run(`kubectl get endpointslices \\
          -l kubernetes.io/service-name=${service} -o jsonpath={..addresses[*]}`);
        expect(addresses.split(" ")).to.have.members(POD_NAMES.map((n) => runner.addressOf(n)));
      });
    }
  });

  it("serves Redis clients, whose password is a token", async () => {
    const port = await kubernetes.run(`kubectl get endpointslices \\
      -l kubernetes.io/service-name=db-dnd -o jsonpath='{..ports[?(@.name=="redis")].port}'`);
    const socket = connect(Number(port), runner.addressOf("db-dnd-0"));

    socket.end(`AUTH ${secret["write-token"]}\r\nINCR visits\r\n`);

    expect(await text(socket)).to.equal("+OK\r\n:1\r\n");
  });

  it("keeps the latest backups, and restores the chosen one", async () => {
    const directory = join(runner.volumePath("db-dnd-backup"), "default.db-dnd");
    await kubernetes.run("kubectl create job backup --from=cronjob/db-dnd-backup");
    expect(await runJob("backup")).to.include({ exitCode: 0 });
    await writeFile(join(directory, "2001-01-01T00-00-00Z.ndjson"), "");
    expect(await runJob("backup")).to.include({ exitCode: 0 });

    const files = (await readdir(directory)).filter((name) => name !== ".lock");
    expect(files).to.have.length(2).and.not.to.include("2001-01-01T00-00-00Z.ndjson");

    await kubernetes.run("kubectl create job list --from=cronjob/db-dnd-restore");
    expect((await runJob("list")).output).to.include(`default.db-dnd/${files[0]}`);

    await client.delete("user/1", { w: "all", ...GENEROUS_TIMEOUT });
    await kubernetes.run(`
      kubectl create job restore --from=cronjob/db-dnd-restore --dry-run=client -o yaml |
        kubectl set env --local -f - -o yaml BACKUP_FILE=default.db-dnd/${files[0]} |
        kubectl create -f -`);
    expect(await runJob("restore")).to.include({ exitCode: 0 });
    await eventually(async () => expect(await client.get("user/1")).to.equal("Jack"));
  });

  it("does not count the pods of Jobs in the disruption budget", async () => {
    const budget = await kubernetes.get<{ status: object }>("pdb/db-dnd");

    expect(budget.status).to.include({ expectedPods: 4, desiredHealthy: 3 });
  });

  it("restarts one pod at a time, each at a new address", async () => {
    await eventually(() => exec("db-dnd-0", "dnd status --check"));

    await kubernetes.run("kubectl rollout restart statefulset/db-dnd");

    for (const name of [...POD_NAMES].reverse()) {
      await eventually(async () => {
        const pods = await waitForPods(`app.kubernetes.io/instance=db,${NODE_SELECTOR}`, 4);
        const terminating = pods.filter(({ metadata }) => metadata.deletionTimestamp !== undefined);
        expect(terminating.map(({ metadata }) => metadata.name)).to.deep.equal([name]);
      });
      running.get(name)?.kill("SIGTERM");
      expect(await running.get(name)?.exited).to.include({ exitCode: 0 });
      const survivor = name === "db-dnd-0" ? "db-dnd-1" : "db-dnd-0";
      await exec(survivor, `dnd put restarted/${name} yes --consistency quorum`);

      await kubernetes.run(`kubectl delete pod ${name} --force`);
      await waitForPods(`statefulset.kubernetes.io/pod-name=${name}`, 1);
      running.set(name, await startPod(name));
      await waitForProbes(name);
      await setReady(name, "True");
    }

    await kubernetes.run("kubectl rollout status statefulset/db-dnd");
    connectClient();
    await waitUntilHealthy(4);
    await eventually(() => exec("db-dnd-0", "dnd status --check"));
  });

  it("refuses to remove a node that has not been decommissioned, even if it is unready", async () => {
    await setReady("db-dnd-3", "False");

    expect(await errorOf(upgrade("replicaCount=3"))).to.include("db-dnd-3 is still a member");
  });

  it("scales down after a decommission", async () => {
    await exec("db-dnd-0", "dnd leave --url http://db-dnd-3.db-dnd-nodes:6080");
    expect(await running.get("db-dnd-3")?.exited).to.include({ exitCode: 0 });
    expect(await (await startPod("db-dnd-3")).exited).to.include({ exitCode: 2 });
    await setReady("db-dnd-3", "False", { started: false });

    await upgrade("replicaCount=3");

    await eventually(async () => expect((await client.ring()).members).to.have.length(3));
    expect(await client.get("user/1", { r: "quorum", ...GENEROUS_TIMEOUT })).to.equal("Jack");
  });

  it("changes nothing when the upgrade runs a new init Job", async () => {
    const { clusterId } = await client.cluster();

    const { exitCode, output } = await runInitJob();

    expect(exitCode, output).to.equal(0);
    expect(output).to.include(`${clusterId} already exists`);
  });

  it("replaces a node that has lost its volume", async () => {
    const readIds = async () => (await client.ring()).members.map(({ id }) => id);
    const formerIds = await readIds();
    running.get("db-dnd-2")?.kill("SIGKILL");
    await running.get("db-dnd-2")?.exited;
    await rm(runner.volumePath("data-db-dnd-2"), { recursive: true });

    await startPod("db-dnd-2");

    await eventually(async () => {
      expect(await readIds())
        .to.have.length(3)
        .and.not.to.have.members(formerIds);
      expect(await client.ring()).to.include({ health: "healthy" });
    });
  });

  it("keeps the volumes and the Secret for a later installation", async () => {
    await kubernetes.run(`helm uninstall db ${OTHER_RELEASE}`);

    expect(await kubernetes.run("kubectl get statefulsets,cronjobs,pdb -o name")).to.equal("");
    const kept = await kubernetes.run("kubectl get pvc -l app.kubernetes.io/instance=db -o name");
    expect(kept).to.include("data-db-dnd-0").and.to.include("db-dnd-backup");

    await kubernetes.run(`helm install db ${CHART} --set backup.enabled=true`);
    expect(await runner.readSecret("db-dnd")).to.deep.equal(secret);
  });

  it("generates no Secret if it is given one", async () => {
    await kubernetes.run(`helm install own ${CHART} --set existingSecret=db-dnd,replicaCount=1`);

    expect(await errorOf(runner.readSecret("own-dnd"))).to.include("NotFound");
    const pod = await eventually(() => kubernetes.get<Pod>("pod/own-dnd-0"));
    expect(pod.spec.volumes?.map(({ secret }) => secret?.secretName)).to.include("db-dnd");
  });
}
