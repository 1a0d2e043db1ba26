import { rejects } from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { dirname, join } from "node:path";
import { mock } from "node:test";
import { expect } from "chai";
import { expectExactDigests, readAtOneMoment, transferSnapshot } from "../../_test_damage.ts";
import { ALL_PARTITIONS, createDirectory, openWithoutMaintenance } from "../../_test_utils.ts";
import { VersionedMap } from "../../versioned_map.ts";

/** The contents of files, by their path in the store. */
type Image = Map<string, Buffer>;

const STEPS = ["open", "writeFile", "rename", "link", "unlink"] as const;

/** Calls `before` ahead of each step that changes or flushes files. The steps run one at a time. */
function interceptSteps(before: (step: string, path: string) => void): void {
  let previous: Promise<unknown> = Promise.resolve();
  for (const step of STEPS) {
    const original = fs[step] as (...args: unknown[]) => Promise<unknown>;
    mock.method(fs, step, (path: string, ...rest: unknown[]) => {
      const run = () => {
        before(step, path);
        return original(path, ...rest);
      };
      previous = previous.then(run, run);
      return previous;
    });
  }
  syncBuiltinESMExports();
}

function stopIntercepting(): void {
  mock.reset();
  syncBuiltinESMExports();
}

function readImage(directory: string, folder: string): Image {
  const path = join(directory, folder);
  const readFiles = () =>
    readdirSync(path, { withFileTypes: true })
      .filter((file) => file.isFile() && !["reserve", "LOCK"].includes(file.name))
      .map(({ name }) => [join(folder, name), readFileSync(join(path, name))] as const);
  return new Map(readAtOneMoment(path, readFiles));
}

function writeImage(image: Image): string {
  const directory = createDirectory();
  for (const [path, content] of image) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), content);
  }
  return directory;
}

/** What a power failure may leave: of the unflushed changes, one alone or all but one. */
function* partialImages(flushed: Image, current: Image): Generator<Image> {
  for (const name of new Set([...flushed.keys(), ...current.keys()])) {
    for (const [base, other] of [
      [flushed, current],
      [current, flushed],
    ] as const) {
      const content = other.get(name);
      if (content === undefined) {
        yield new Map([...base].filter(([each]) => each !== name));
      } else if (base.get(name)?.equals(content) !== true) {
        yield new Map(base).set(name, content);
      }
    }
  }
}

/** Returns a store whose keys are spread over a table and a log, with the usual file numbers. */
async function createStore(directory: string, prefix: string): Promise<VersionedMap> {
  const first = await VersionedMap.open(directory);
  await first.set(`${prefix}/table`, 1);
  await first.close();
  const map = await openWithoutMaintenance(directory);
  await map.set(`${prefix}/log`, 1);
  return map;
}

/** Expects every acknowledged write, and either all of the snapshot or nothing of it. */
async function expectOldOrNew(map: VersionedMap, id: string): Promise<"old" | "new"> {
  await map.digestsReady;
  expect(map.witness.position.id).to.equal(id);
  expect(["table", "log", "late"].map((key) => map.get(`own/${key}`))).to.deep.equal([1, 1, 1]);
  expect(map.get("copied/table")).to.equal(map.get("copied/log"));
  await expectExactDigests(map);
  return map.get("copied/log") === undefined ? "old" : "new";
}

describe("The swap of staged files", () => {
  let source: VersionedMap;
  before(async () => (source = await createStore(createDirectory(), "copied")));
  after(() => source.close());
  afterEach(stopIntercepting);

  async function prepareSwap() {
    const directory = await fs.realpath(createDirectory());
    const map = await createStore(directory, "own");
    const snapshot = await transferSnapshot(source, map);
    await snapshot.prepare(ALL_PARTITIONS, () => {});
    await map.set("own/late", 1);
    return { directory, map, snapshot, id: map.witness.position.id };
  }

  it("leaves the old store or the new one if the power fails at any step @slow", async () => {
    const { directory, map, snapshot, id } = await prepareSwap();
    const images: Image[] = [];
    let flushed = readImage(directory, ".");
    let flushedStaged: Image = new Map();
    let isReopening = false;

    const cutPower = (step: string, path: string) => {
      const current = readImage(directory, ".");
      // A directory is opened only to be flushed. Once LevelDB opens, it orders its own changes.
      const isFlush = step === "open" && path === directory;
      const partial = isFlush && !isReopening ? partialImages(flushed, current) : [];
      images.push(...[current, ...partial].map((image) => new Map([...image, ...flushedStaged])));

      isReopening ||= step === "link" && dirname(path) === directory;
      if (isFlush) {
        flushed = current;
      } else if (step === "open" && path === join(directory, "staged")) {
        flushedStaged = readImage(directory, "staged");
      }
    };
    await snapshot.install(() => interceptSteps(cutPower));
    await snapshot.close();
    stopIntercepting();
    await map.close();

    const outcomes = new Set<string>();
    for (const path of images.map(writeImage)) {
      const recovered = await openWithoutMaintenance(path);
      outcomes.add(await expectOldOrNew(recovered, id));
      expect(existsSync(join(path, "staged"))).to.equal(false);
      expect(readFileSync(join(path, "FORMAT"), "utf8")).to.match(/^dnd-store \d+\n$/);
      await recovered.close();
      rmSync(path, { recursive: true });
    }
    expect([...outcomes]).to.have.members(["old", "new"]);
  });

  it("recovers without a restart if any step fails @slow", async () => {
    const outcomes = new Set<string>();
    // The last run is the one that ends before its failing step.
    for (let failingStep = 0, stepCount = 0; failingStep <= stepCount; failingStep++) {
      const { directory, map, snapshot, id } = await prepareSwap();
      stepCount = 0;
      const failOnce = () => {
        if (stepCount++ === failingStep) {
          throw new Error("EIO: i/o error");
        }
      };

      await Promise.allSettled([snapshot.install(() => interceptSteps(failOnce))]);
      stopIntercepting();
      await snapshot.close();
      await map.set("after", 1);

      outcomes.add(await expectOldOrNew(map, id));
      expect(existsSync(join(directory, "staged"))).to.equal(false);
      await map.close();
      await using reopened = await VersionedMap.open(directory);
      expect([reopened.get("after"), reopened.dataLoss]).to.deep.equal([1, undefined]);
    }
    expect([...outcomes]).to.have.members(["old", "new"]);
  });

  it("deletes nothing if the staged files of an interrupted swap are gone", async () => {
    const directory = createDirectory();
    await (await createStore(directory, "own")).close();
    writeFileSync(join(directory, "FORMAT"), "dnd-store 4 swapping\n");
    const names = readdirSync(directory);

    await rejects(VersionedMap.open(directory), /its folder "staged" is missing/);
    expect(readdirSync(directory)).to.deep.equal(names);
  });

  it("is not begun on a file system without hard links", async () => {
    const directory = createDirectory();
    await using map = await VersionedMap.open(directory);
    interceptSteps((step) => expect(step, "EPERM").not.to.equal("link"));

    await rejects(map.receiveSnapshot(), /EPERM/);
    expect(existsSync(join(directory, "staged"))).to.equal(false);
  });
});
