// Damages each kind of file in a data directory in each way, and restarts the node. The store's own
// matrix tries more positions within its files.
import {
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import {
  GENEROUS_TIMEOUT,
  randomLoopbackAddress,
  storePath,
  TEST_TIMEOUT_MS,
  waitUntilSettled,
} from "@dnd/harness";
import { createNode, type DndNode } from "@dnd/server";
import { VersionedMap } from "@dnd/store";
import { expect } from "chai";
import { temporaryPath } from "../support/fixtures.ts";
import { recordWarnings } from "../support/log_recorder.ts";
import { generateKeys, outlastWitnessLag, scrapeMetrics } from "../support/steps.ts";

const KEYS = generateKeys(20);
const RESERVE_BYTES = 16 * 1024 * 1024;
const STOPS = ["clean stop", "crash"] as const;

const FILES = [
  /^node\.json$/,
  /^placement\.pb$/,
  /^map$/,
  /^map\/FORMAT$/,
  /^map\/witness$/,
  /^map\/checkpoint$/,
  /^map\/CURRENT$/,
  /^map\/MANIFEST/,
  /\.log$/,
  /\.ldb$/,
];

function edit(change: (bytes: Buffer, middle: number) => Buffer): (path: string) => void {
  return (path) => {
    const bytes = readFileSync(path);
    writeFileSync(path, change(bytes, Math.floor(bytes.length / 2)));
  };
}

const FILE_DAMAGES = {
  flip: edit((bytes, middle) => bytes.fill(bytes.readUInt8(middle) ^ 1, middle, middle + 1)),
  truncate: edit((bytes) => bytes.subarray(0, -1)),
  zero: edit((bytes) => bytes.fill(0)),
};

const PATH_DAMAGES = {
  delete: (path: string) => rmSync(path, { recursive: true }),
  "older copy": (path: string, olderPath: string) => {
    if (existsSync(olderPath)) {
      rmSync(path, { recursive: true });
      cpSync(olderPath, path, { recursive: true });
    }
  },
};

/** For a running node, the copy is what a crash would leave behind. */
function copyDirectory(source: string, target: string): void {
  cpSync(source, target, { recursive: true, filter: (path) => !/(reserve|\.tmp)$/.test(path) });

  // A sparse reserve file saves each node from writing a real one.
  const reserve = join(storePath(target), "reserve");
  writeFileSync(reserve, "");
  truncateSync(reserve, RESERVE_BYTES);
}

function start(dataDir: string, seed?: DndNode): Promise<DndNode> {
  const { logger } = recordWarnings();
  const seeds = seed === undefined ? [] : [seed.gossipAddress];
  return createNode({ dataDir, seeds, logger, address: randomLoopbackAddress(), profile: "local" });
}

/** Starts a node. If it refuses, follows the remedy in its error message. */
async function startWithRemedy(dataDir: string): Promise<DndNode> {
  try {
    return await start(dataDir);
  } catch (error) {
    const { message } = error as Error;
    if (/FORMAT file.*move this one away/.test(message)) {
      renameSync(storePath(dataDir), join(dataDir, "refused"));
    } else {
      expect(message).to.match(/node\.json.*corrupted.*delete/i);
      rmSync(join(dataDir, "node.json"));
    }
    return start(dataDir);
  }
}

/** Runs a node twice, and copies its directory before the last write of each run and at the end. */
async function createCopies(root: string, { hasPeer }: { hasPeer: boolean }): Promise<void> {
  const dataDir = join(root, "original");
  await using peer = hasPeer ? await start(join(root, "peer")) : undefined;

  for (const value of ["old", "new"]) {
    await using node = await start(dataDir, peer);
    await waitUntilSettled(peer === undefined ? [node] : [node, peer]);

    for (const key of KEYS) {
      if (key === KEYS.at(-1)) {
        copyDirectory(dataDir, join(root, `before ${value}`));
      }
      await node.put(key, value, { w: "all", ...GENEROUS_TIMEOUT });
    }
    if (value === "new") {
      await outlastWitnessLag();
      copyDirectory(dataDir, join(root, "crash"));
    }
  }
  copyDirectory(dataDir, join(root, "clean stop"));
}

async function hasAllData(dataDir: string): Promise<boolean> {
  await using map = await VersionedMap.open(storePath(dataDir));
  expect(map.dataLoss).to.equal(undefined);
  return KEYS.every((key) => map.get(key) === "new");
}

/** Restarts a node without its peer, and returns what it claims about its data. */
async function restart(dataDir: string, { hasPeer }: { hasPeer: boolean }) {
  await using node = await startWithRemedy(dataDir);
  if (!hasPeer) {
    await node.ready(GENEROUS_TIMEOUT);
  }

  const { members } = await node.ring();
  const self = members.find(({ id }) => id === node.id);
  return {
    isInSync: self?.inSync !== 0,
    reportsLoss: self?.issues.some(({ code }) => code === "data-loss"),
    corruptions: (await scrapeMetrics(node))["dnd_store_corruptions_total"],
  };
}

for (const hasPeer of [false, true]) {
  describe(`A damaged data directory of a ${hasPeer ? "cluster member" : "standalone node"}`, function () {
    this.timeout(TEST_TIMEOUT_MS);
    const root = temporaryPath();

    before(() => createCopies(root, { hasPeer }));
    after(() => rmSync(root, { recursive: true, force: true }));

    async function check(dataDir: string, description: string): Promise<void> {
      const { isInSync, reportsLoss, corruptions } = await restart(dataDir, { hasPeer });

      if (!(await hasAllData(dataDir))) {
        const expected = hasPeer ? { isInSync: false } : { isInSync: true, reportsLoss: true };
        expect({ isInSync, reportsLoss, corruptions }, description).to.include(expected);
        expect(corruptions, description).to.be.above(0);
      }
      rmSync(dataDir, { recursive: true });
    }

    for (const stop of STOPS) {
      it(`raises no alarm after a ${stop} without damage`, async () => {
        const dataDir = join(root, `intact ${stop}`);
        copyDirectory(join(root, stop), dataDir);

        const claims = await restart(dataDir, { hasPeer });

        expect(claims).to.deep.equal({ isInSync: true, reportsLoss: false, corruptions: 0 });
      });

      it(`raises no alarm after a ${stop} and the deletion of placement.pb`, async () => {
        const dataDir = join(root, `restored ${stop}`);
        copyDirectory(join(root, stop), dataDir);
        rmSync(join(dataDir, "placement.pb"));

        const claims = await restart(dataDir, { hasPeer });

        expect(claims).to.include({ reportsLoss: false, corruptions: 0 });
      });

      it(`knows that it is incomplete after a ${stop} with only node.json left`, async () => {
        const dataDir = join(root, `emptied ${stop}`);
        cpSync(join(root, stop, "node.json"), join(dataDir, "node.json"));

        await check(dataDir, "only node.json");
      });

      for (const [kind, damage] of Object.entries({ ...FILE_DAMAGES, ...PATH_DAMAGES })) {
        it(`is complete, or known not to be, after a ${stop} and the damage "${kind}"`, async () => {
          const names = readdirSync(join(root, stop), { recursive: true, encoding: "utf8" })
            .filter((name) => FILES.some((pattern) => pattern.test(name)))
            .filter((name) => name !== "map" || kind in PATH_DAMAGES);

          const checks = names.map(async (name, index) => {
            const dataDir = join(root, `${stop} ${kind} ${index}`);
            copyDirectory(join(root, stop), dataDir);

            // Only a shutdown tells placement.pb of the latest commits in the store as a whole.
            const isSameRun = name !== "map" || stop === "clean stop";
            const older = join(root, isSameRun ? "before new" : "before old");
            damage(join(dataDir, name), join(older, name));
            await check(dataDir, name);
          });
          await Promise.allSettled(checks);
          await Promise.all(checks);
        });
      }
    }
  });
}
