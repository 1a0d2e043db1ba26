// Fails an upgrade or a rollback that would remove the pod of a member. Removing a pod only stops
// its node, which keeps its partitions and still counts towards their quorums.
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import process from "node:process";
import { json } from "node:stream/consumers";

const TIMEOUT_MS = 5_000;

const { NODES_URL, RELEASE, STATEFUL_SET, DND_CLUSTER, DND_TOKEN, TLS_SERVER_NAME } = process.env;
const targetCount = Number(process.env.TARGET_POD_COUNT);
const { protocol, hostname, port } = new URL(NODES_URL);
const addresses = await lookup(hostname, { all: true }).catch(skip(hostname));
// The chart's record misses a `kubectl scale`, and DNS the pods that are not scheduled. Both are
// absent before the first installation, when a GitOps tool also runs the guard.
const currentCount = Math.max(Number(process.env.CURRENT_POD_COUNT ?? 0), addresses.length);

/** Returns the `GET /cluster` of each member that responds. One alone may not know all others. */
async function fetchViews() {
  const views = await Promise.all(
    addresses.map(({ address, family }) => {
      const host = family === 6 ? `[${address}]` : address;
      return fetchView(`${protocol}//${host}:${port}/cluster`).catch(skip(host));
    }),
  );
  // A cached address may belong to a pod of another release by now.
  return views
    .flat()
    .filter(({ cluster, clusterId }) => cluster === DND_CLUSTER && clusterId !== null);
}

/** `fetch` could not check the certificate of an IP address against another name. */
async function fetchView(url) {
  const request = (protocol === "https:" ? https : http).get(url, {
    headers: { authorization: `Bearer ${DND_TOKEN}` },
    servername: TLS_SERVER_NAME,
    signal: AbortSignal.timeout(TIMEOUT_MS),
    agent: false,
  });
  // Reading the body reports an error that comes after the headers.
  request.on("error", () => undefined);
  const [response] = await once(request, "response");
  const body = await json(response);
  if (response.statusCode !== 200) {
    throw new Error(`HTTP status ${response.statusCode}, with the Secret's read-token`);
  }
  return body;
}

function skip(host) {
  return (error) => {
    console.log(`Cannot ask ${host}: ${error.cause?.message ?? error.message}`);
    return [];
  };
}

function findObjection(views) {
  // A cluster that is down may be repaired in any way that keeps its pods.
  if (views.length === 0 && targetCount < currentCount) {
    return (
      "no member responds, so the pods to be removed may have data. " +
      `Repair the cluster with replicaCount=${currentCount} first, or use --no-hooks if it is new`
    );
  }

  const podName = new RegExp(`^${STATEFUL_SET}-(\\d+)$`);
  const ordinals = views.flatMap(({ members }) =>
    members.map(({ name }) => Number(podName.exec(name)?.[1] ?? 0)),
  );
  const lastOrdinal = Math.max(0, ...ordinals);
  if (lastOrdinal >= targetCount) {
    return (
      `${STATEFUL_SET}-${lastOrdinal} is still a member. Use replicaCount=${lastOrdinal + 1}, or ` +
      "first remove it with `dnd leave`, or with `dnd forget` if it is lost for good"
    );
  }
  return undefined;
}

const objection = findObjection(await fetchViews());
if (objection !== undefined) {
  console.error(`Cannot apply replicaCount=${targetCount}: ${objection}`);
  console.error(
    "If Helm reports an operation in progress after a refused rollback, run this in the namespace: " +
      `kubectl delete secret -l owner=helm,name=${RELEASE},status=pending-rollback`,
  );
  process.exitCode = 1;
}
