// Follows kubernetes.md on a real cluster, under writes. The tests are the steps of one scenario:
//
//     KUBE_CONTEXT=<context> NODE_IMAGE=<repository>:<tag> npx nx run e2e:kubernetes-check
//
// It needs Helm 4, and a test cluster with exactly three schedulable machines, which can all pull
// the image and mount every volume of the default storage class. It works in its own namespace,
// except that it cordons one machine at a time. Its drains evict only its own pods.
import assert from "node:assert/strict";
import process from "node:process";
import type { Ring } from "@dnd/api";
import { eventually, TEST_TIMEOUT_MS } from "@dnd/harness";
import { expect } from "chai";
import { Operator } from "./operator.ts";
import { expectStored, readWriteLog, startWriter, type WriteLog } from "./writer.ts";

const UPGRADE = "helm upgrade db tools/deploy/helm/dnd -f db.yaml";
const DND = "kubectl exec db-dnd-0 -- dnd";
const NODES = "-l app.kubernetes.io/component=node";

const operator = new Operator();
const { KUBE_CONTEXT: context, NODE_IMAGE: image = "" } = process.env;
const [, repository, tag] = /^(.+):([\w.-]+)$/.exec(image) ?? [];

function read(resource: string, path: string): Promise<string> {
  return operator.run(`kubectl get ${resource} -o jsonpath='{${path}}'`);
}

async function waitUntilHealthy(memberCount: number): Promise<Ring> {
  await operator.run("kubectl rollout status statefulset/db-dnd");
  return eventually(async () => {
    const ring = await operator.json<Ring>(`${DND} ring --json`);
    expect(ring).to.include({ health: "healthy", pendingPartitions: 0, failureTolerance: 1 });
    expect(ring.members).to.have.length(memberCount);
    return ring;
  });
}

/** Drains the machine of db-dnd-1, and runs a check before it may take pods again. */
async function whileDrained(check: () => Promise<unknown>): Promise<void> {
  const machine = await read("pod/db-dnd-1", ".spec.nodeName");
  const flags = "--ignore-daemonsets --delete-emptydir-data --timeout=2m";
  try {
    await operator.run(
      `kubectl drain ${machine} --pod-selector check=${operator.namespace} ${flags}`,
    );
    await check();
  } finally {
    await operator.run(`kubectl uncordon ${machine}`);
  }
}

async function expectRefusal(command: string, reason: string): Promise<void> {
  await assert.rejects(operator.run(command), /db-dnd-guard/);
  expect(await operator.follow("logs job/db-dnd-guard")).to.include(reason);
  await operator.follow("pending-rollback");
}

/** Runs a step, during which no write may fail. Writes must go on afterwards, and none be lost. */
function underWrites(step: () => Promise<unknown>): () => Promise<void> {
  return async () => {
    const before = await readWriteLog(operator);
    await step();
    const { keys, failures } = await waitForNextWrite();

    expect(failures.slice(before.failures.length)).to.deep.equal([]);
    await expectStored(operator, keys);
    console.log(`      ${keys.length} writes are acknowledged and stored`);
  };
}

async function waitForNextWrite(): Promise<WriteLog> {
  const { keys } = await readWriteLog(operator);
  return eventually(async () => {
    const log = await readWriteLog(operator);
    expect(log.keys.length).to.be.above(keys.length);
    return log;
  });
}

async function installWithBackups(): Promise<void> {
  await operator.edit({
    ...operator.yaml("podAntiAffinity"),
    ...operator.yaml("backup: {"),
    image: { repository, tag },
    redis: { enabled: true },
    podLabels: { check: operator.namespace },
  });

  await operator.follow("helm install");

  expect(await operator.follow("component=init")).to.include("Founded");
  await startWriter(operator, { image, ...operator.yaml("secretKeyRef") });
}

/** Writes the Secret that cert-manager would, with a certificate from the same CA each time. */
async function issueCertificate(days: number): Promise<void> {
  const { spec } = operator.yaml("kind: Certificate") as { spec: { dnsNames: string[] } };
  const names = spec.dnsNames.map((name) => `DNS:${name.replace("default", operator.namespace)}`);
  const request = "openssl req -x509 -newkey rsa:2048 -nodes";

  await operator.run(`
    [ -e ca.crt ] || ${request} -keyout ca.key -out ca.crt -subj /CN=ca -days 365
    ${request} -keyout tls.key -out tls.crt -subj /CN=db -days ${days} -CA ca.crt -CAkey ca.key \\
      -addext 'subjectAltName=${names.join()}' -addext basicConstraints=CA:FALSE
    kubectl create secret generic db-tls --type=kubernetes.io/tls --dry-run=client -o yaml \\
      --from-file=tls.crt --from-file=tls.key --from-file=ca.crt | kubectl apply -f -`);
}

async function installWithTls(): Promise<void> {
  await issueCertificate(30);
  await operator.edit({
    ...operator.yaml("tls: {"),
    ...operator.yaml("backup: {"),
    image: { repository, tag },
    redis: { enabled: true },
  });
  await operator.follow("helm install");
  await waitUntilHealthy(3);
  await assert.rejects(operator.run(`${DND} status --url http://localhost:6080`), /uses TLS/);
  await operator.run(`${DND} put greeting hello --consistency quorum`);

  await operator.follow("first-backup");
  await operator.run("kubectl wait job/first-backup --for=condition=Complete --timeout=2m");
  await assert.rejects(operator.run(`${UPGRADE} --set replicaCount=2`), /db-dnd-guard/);
  expect(await operator.run("kubectl logs job/db-dnd-guard")).to.include("is still a member");
}

async function renewCertificate(): Promise<void> {
  const readExpiries = async () => {
    const { members } = await operator.json<Ring>(`${DND} ring --json`);
    return members.map(({ credentials }) => credentials?.certificateExpires);
  };
  const [oldExpiry] = await readExpiries();

  await issueCertificate(60);

  await eventually(async () => {
    const expiries = await readExpiries();
    expect(new Set(expiries).size).to.equal(1);
    expect(expiries).to.not.include(oldExpiry);
  });
  expect(
    await read(`pods ${NODES}`, ".items[*].status.containerStatuses[*].restartCount"),
  ).to.equal("0 0 0");

  await operator.follow("helm uninstall");
  await operator.follow("delete job,pvc,secret");
  await operator.run("kubectl delete --ignore-not-found secret/db-tls job/first-backup");
  await operator.edit({ tls: {} });
}

async function readRedisClusterMap(): Promise<void> {
  const pods = (await read(`pods ${NODES}`, ".items[*].metadata.name")).split(" ");
  const names = pods.map((pod) => `${pod}.db-dnd-nodes.${operator.namespace}.svc`);
  const session = `exec 3<> /dev/tcp/db-dnd/7379
    printf "AUTH $DND_TOKEN\\r\\nCLUSTER NODES\\r\\nQUIT\\r\\n" >&3; cat <&3`;

  await eventually(async () => {
    const reply = await operator.run(`kubectl exec writer -- bash -c '${session}'`);
    expect(reply.match(/\S+(?=:7379)/g)).to.have.members(names);
    for (const name of names) {
      await operator.run(`kubectl exec writer -- bash -c 'exec 3<> /dev/tcp/${name}/7379'`);
    }
  });
}

async function drainWithAntiAffinity(): Promise<void> {
  await whileDrained(() =>
    eventually(async () => {
      const reasons = await read("pod/db-dnd-1", ".status.conditions[*].reason");
      expect(reasons).to.equal("Unschedulable");
    }),
  );
  await waitUntilHealthy(3);
}

async function upgradeWithEditedSecret(): Promise<void> {
  await operator.run(`kubectl patch secret db-dnd -p '{"stringData": {"added": "by hand"}}'`);
  const secret = await read("secret/db-dnd", ".data");
  await operator.edit({ affinity: {}, hostSpread: "DoNotSchedule" });

  await operator.follow("--check && helm upgrade");
  await operator.follow("rollout restart");

  expect(await read("secret/db-dnd", ".data")).to.equal(secret);
  await waitUntilHealthy(3);
}

async function drainWithoutAntiAffinity(): Promise<void> {
  await whileDrained(() => waitUntilHealthy(3));
  const machine = await read("pod/db-dnd-1", ".spec.nodeName");
  const check = () => operator.run(`${DND} status --check 2>&1`);
  expect(await check()).to.include(`${machine} has a majority`);

  await operator.follow("kubectl delete pod db-dnd-1");

  await waitUntilHealthy(3);
  expect(await check()).to.equal("");
}

async function rollBackScaleUp(): Promise<void> {
  // Of the two new pods, only the first gets a volume.
  const claim = {
    apiVersion: "v1",
    kind: "PersistentVolumeClaim",
    metadata: { name: "data-db-dnd-4" },
    spec: {
      storageClassName: "missing",
      accessModes: ["ReadWriteOnce"],
      resources: { requests: { storage: "1Gi" } },
    },
  };
  await operator.run("kubectl create -f -", JSON.stringify(claim));
  await operator.edit({ replicaCount: 5 });
  await expectRefusal(`${UPGRADE} --rollback-on-failure --timeout 1m`, "db-dnd-3 is still a");

  await operator.edit({ replicaCount: 4 });
  await operator.run(UPGRADE);
  await operator.run("kubectl delete pvc data-db-dnd-4");
  await expectRefusal("helm rollback db 1", "db-dnd-3 is still a member");

  const { members } = await waitUntilHealthy(4);
  const groups = members.map(({ name, group }) => `${name} ${group}`);
  expect(groups).to.have.members(["db-dnd-0 1", "db-dnd-1 1", "db-dnd-2 1", "db-dnd-3 2"]);
}

async function undoKubectlScale(): Promise<void> {
  await operator.run("kubectl scale statefulset/db-dnd --replicas=3");
  await operator.run("kubectl wait pod/db-dnd-3 --for=delete --timeout=1m");
  await assert.rejects(operator.run(`${DND} status --check`), /not safe/);
  await expectRefusal(`${UPGRADE} --set replicaCount=3`, "db-dnd-3 is still a member");

  await operator.follow("--force-conflicts");

  await waitUntilHealthy(4);
}

async function scaleDown(): Promise<void> {
  await operator.follow("dnd leave");
  await operator.edit({ replicaCount: 3 });
  await operator.run(UPGRADE);
  await operator.follow("delete pvc data-db-dnd-3");

  await waitUntilHealthy(3);
}

async function replaceLostVolume(): Promise<void> {
  await operator.follow("pvc/data-db-dnd-2");
  await waitUntilHealthy(3);
  await operator.follow("dnd forget");
}

async function enlargeFutureVolumes(): Promise<void> {
  await operator.edit({ persistence: { size: "60Gi" } });

  await operator.follow("--cascade=orphan");

  await waitUntilHealthy(3);
  expect(await read("statefulset/db-dnd", ".spec..requests.storage")).to.equal("60Gi");
}

async function recoverFromTotalLoss(): Promise<void> {
  const { keys } = await readWriteLog(operator);
  await operator.follow("first-backup");
  await operator.run("kubectl wait job/first-backup --for=condition=Complete --timeout=2m");

  await operator.run(`kubectl delete statefulset db-dnd && kubectl delete pvc ${NODES}`);
  await expectRefusal(`${UPGRADE} --set replicaCount=2`, "no member responds");
  await operator.run(UPGRADE);

  const waitUntilRunning = () =>
    eventually(async () => {
      const started = await read(`pods ${NODES}`, ".items[*].status.containerStatuses[0].started");
      expect(started).to.equal("true true true");
    });
  await waitUntilRunning();
  // No pod is ready without a cluster, which must not block a drain.
  await whileDrained(waitUntilRunning);

  await operator.follow("dnd init");
  await waitUntilHealthy(3);
  await assert.rejects(expectStored(operator, keys), /missing/);
  const backupFile = /[\w./-]+\.ndjson/;
  // The second attempt of each Job must replace the first.
  await operator.follow("list-backups");
  await operator.run("kubectl create job restore --from=cronjob/db-dnd-restore");
  const [file = ""] = backupFile.exec(await operator.follow("list-backups")) ?? [];
  await operator.run(operator.block("BACKUP_FILE").replace(backupFile, file));

  await expectStored(operator, keys);
}

async function uninstall(): Promise<void> {
  const { keys } = await waitForNextWrite();
  await operator.follow("helm uninstall");
  await operator.follow("helm install");
  await waitForNextWrite();
  await expectStored(operator, keys.slice(-1));

  await operator.follow("helm uninstall");
  await operator.follow("delete job,pvc,secret");

  expect(await operator.run("kubectl get pvc,secret,statefulset,job -o name")).to.equal("");
}

async function applyTwice(): Promise<void> {
  await operator.follow("create secret");
  await operator.edit(operator.yaml("existingSecret"));
  await operator.edit({ ...operator.yaml("DND_ZONE"), replicaCount: 3 });
  await operator.follow("kubectl apply");
  const { members } = await waitUntilHealthy(3);
  expect(new Set(members.map(({ zone }) => zone)).size).to.equal(3);
  expect(members.map(({ group }) => group)).to.deep.equal([null, null, null]);

  const valueFrom = { secretKeyRef: { name: "db-credentials", key: "write-token" } };
  await startWriter(operator, { image, env: [{ name: "DND_TOKEN", valueFrom }] });
  await underWrites(async () => {
    await operator.follow("kubectl apply");
    await operator.run("kubectl delete pod db-dnd-1");
    await waitUntilHealthy(3);
  })();
}

describe("The Kubernetes guide", function () {
  this.timeout(TEST_TIMEOUT_MS);
  this.bail(true);

  before(async () => {
    assert(context, "Set KUBE_CONTEXT to the kubectl context of a test cluster");
    assert(tag, `Set NODE_IMAGE to the <repository>:<tag> of this commit's image, not "${image}"`);
    await operator.start(context);
  });
  afterEach(async function () {
    if (this.currentTest?.state === "failed") {
      console.log(await operator.run("kubectl get pods,pvc -o wide; kubectl events | tail -n 20"));
    }
  });
  after(() => operator.stop());

  it("installs with TLS, which its probes, Jobs and guard use", installWithTls);
  it("loads a renewed TLS certificate without a restart", renewCertificate);
  it("installs the production values with backups", installWithBackups);
  it("gives Redis Cluster clients the stable name of each pod", readRedisClusterMap);
  it("keeps the pods apart during a drain", underWrites(drainWithAntiAffinity));
  it("upgrades and restarts, and keeps an edited Secret", underWrites(upgradeWithEditedSecret));
  it("reports a majority on one machine, and ends it", underWrites(drainWithoutAntiAffinity));
  it("refuses to roll back a scale-up", underWrites(rollBackScaleUp));
  it("brings a member back after kubectl scale", underWrites(undoKubectlScale));
  it("scales down after a decommission", underWrites(scaleDown));
  it("replaces a lost volume", underWrites(replaceLostVolume));
  it("changes the size of future volumes", underWrites(enlargeFutureVolumes));
  it("repairs, drains and restores a cluster that has lost everything", recoverFromTotalLoss);
  it("keeps the data and the tokens until they are deleted", uninstall);
  it("keeps the key when a GitOps tool applies the chart again", applyTwice);

  it("has no other code than that which provides the image", () => {
    expect([...operator.unusedBlocks]).to.deep.equal([operator.block("docker push")]);
  });
});
