import { globSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { expect } from "chai";

const PACKAGES = fileURLToPath(new URL("../../packages", import.meta.url));

interface Manifest {
  scripts: Record<string, string>;
  nx: { includedScripts?: string[]; targets: object };
}

describe("npm test", () => {
  const directories = readdirSync(PACKAGES, { withFileTypes: true }).filter((entry) =>
    entry.isDirectory(),
  );

  for (const { name } of directories) {
    it(`runs the nx target in packages/${name}`, () => {
      const file = join(PACKAGES, name, "package.json");
      const { scripts, nx } = JSON.parse(readFileSync(file, "utf8")) as Manifest;

      expect(scripts.test).to.equal(`nx run ${name}:test --`);
      expect(nx.targets).to.have.property("test");
      // Without this list, nx would derive a target from the script, which calls nx again.
      expect(nx.includedScripts).to.deep.equal([]);
    });
  }
});

describe("npm run test:integration", () => {
  it("lists only files that exist, so that a moved test keeps running for every commit", () => {
    const config = createRequire(import.meta.url)("../integration_tests.cjs") as {
      spec: string[];
      ignore: string[];
    };
    const isStale = (pattern: string) =>
      globSync(pattern, { cwd: join(PACKAGES, "..") }).length === 0;

    expect([...config.spec, ...config.ignore].filter(isStale)).to.deep.equal([]);
  });
});
