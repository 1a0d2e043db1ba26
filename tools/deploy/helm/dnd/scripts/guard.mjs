// Fails an upgrade or a rollback that would break a quorum, in one of two ways:
//
// - It removes the pod of a member. That only stops its node, which keeps its partitions and still
//   counts towards their quorums.
// - It restarts a pod while another is down. A StatefulSet with the policy `Parallel` replaces its
//   pods from the highest ordinal downwards, and does not look at those below the current one.
import { lookup } from "node:dns/promises";
import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import process from "node:process";
import { json } from "node:stream/consumers";

const TIMEOUT_MS = 10_000;

const { NODES_URL, RELEASE, STATEFUL_SET, DND_CLUSTER, DND_TOKEN, TLS_SERVER_NAME } = process.env;
const targetCount = Number(process.env.TARGET_POD_COUNT);
const restartsPods = process.env.TARGET_POD_CHECKSUM !== process.env.CURRENT_POD_CHECKSUM;
const { protocol, hostname, port } = new URL(NODES_URL);
const addresses = await lookup(hostname, { all: true }).catch(skip(hostname));
// The chart's record misses a `kubectl scale`, and DNS the pods that are not scheduled. Both are
// absent before the first installation, when a GitOps tool also runs the guard.
const currentCount = Math.max(Number(process.env.CURRENT_POD_COUNT ?? 0), addresses.length);

/** Returns the view of each member that responds. One alone may not know all others. */
async function fetchViews() {
  const views = await Promise.all(
    addresses.map(({ address, family }) => {
      const host = family === 6 ? `[${address}]` : address;
      return fetchView(`${protocol}//${host}:${port}`).catch(skip(host));
    }),
  );
  // A cached address may belong to a pod of another release by now.
  return views
    .flat()
    .filter(({ cluster, clusterId }) => cluster === DND_CLUSTER && clusterId !== null);
}

async function fetchView(origin) {
  const view = await fetchJson(`${origin}/cluster`);
  // A member that cannot report its ring still names the members.
  const ring = await fetchJson(`${origin}/ring`).catch(skip(origin));
  return { ...view, rings: [ring].flat() };
}

/** `fetch` could not check the certificate of an IP address against another name. */
async function fetchJson(url) {
  const request = (protocol === "https:" ? https : http).get(url, {
    headers: { authorization: `Bearer ${DND_TOKEN?.trim()}` },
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

/** Returns the ordinal of a member's pod, or -1 for a member outside the StatefulSet. */
function ordinalOf({ name }) {
  return Number(new RegExp(`^${STATEFUL_SET}-(\\d+)$`).exec(name)?.[1] ?? -1);
}

function objectToSize(views) {
  // A cluster that is down may be repaired in any way that keeps its pods.
  if (views.length === 0 && targetCount < currentCount) {
    return (
      "no member responds, so the pods to be removed may have data. " +
      `Repair the cluster with replicaCount=${currentCount} first, or use --no-hooks if it is new`
    );
  }

  const ordinals = views.flatMap(({ members }) => members.map(ordinalOf));
  const lastOrdinal = Math.max(0, ...ordinals);
  if (lastOrdinal >= targetCount) {
    return (
      `${STATEFUL_SET}-${lastOrdinal} is still a member. Use replicaCount=${lastOrdinal + 1}, or ` +
      "first remove it with `dnd leave`, or with `dnd forget` if it is lost for good"
    );
  }
  return undefined;
}

function objectToRestart({ members, failureTolerance, partitions, partitionsWithoutQuorum }) {
  // A cluster without any quorum has none to lose, and may be repaired in any way.
  if (failureTolerance > 0 || partitionsWithoutQuorum === partitions) {
    return undefined;
  }

  // A pod that is down is replaced before those below it, and the rollout waits until it is ready.
  // That allows the rollback of an upgrade whose first pod never started.
  const isServing = ({ inSync, assigned }) => inSync !== null && inSync >= assigned;
  const lastServing = Math.max(-1, ...members.filter(isServing).map(ordinalOf));
  const missing = members.find(
    (member) => member.assigned > 0 && !isServing(member) && ordinalOf(member) < lastServing,
  );
  return (
    missing &&
    `${missing.name} is down or not in sync, so restarting ${STATEFUL_SET}-${lastServing} could ` +
      "break a quorum. Repair that member first, or use --no-hooks to accept an outage"
  );
}

function findObjection(views) {
  const size = objectToSize(views);
  if (size !== undefined) {
    return `Cannot apply replicaCount=${targetCount}: ${size}`;
  }

  const rings = restartsPods ? views.flatMap((view) => view.rings) : [];
  const restart = rings.map(objectToRestart).find(Boolean);
  return restart && `Cannot restart the pods: ${restart}`;
}

const objection = findObjection(await fetchViews());
if (objection !== undefined) {
  console.error(objection);
  console.error(
    "If Helm reports an operation in progress after a refused rollback, run this in the namespace: " +
      `kubectl delete secret -l owner=helm,name=${RELEASE},status=pending-rollback`,
  );
  process.exitCode = 1;
}
