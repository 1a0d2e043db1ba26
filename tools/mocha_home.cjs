// Gives a test run a home directory of its own. A node with tokens and no key file would otherwise
// create `~/.dnd.key`, or use the key of the developer's own cluster. The other entries are linked,
// because npm, Go, Python and Git keep their settings and caches there.
const { existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync } = require("node:fs");
const { homedir, tmpdir } = require("node:os");
const { join } = require("node:path");

/** A shell's startup files may record the home's path, as `pyenv init` does in its shims. */
const UNLINKED = /^\.(dnd\.key|profile|bash.*|zsh.*|zprofile)$/;

module.exports = function isolateHome() {
  const realHome = homedir();
  const home = mkdtempSync(join(tmpdir(), "dnd-home-"));
  for (const name of existsSync(realHome) ? readdirSync(realHome) : []) {
    if (!UNLINKED.test(name)) {
      symlinkSync(join(realHome, name), join(home, name));
    }
  }

  process.env.HOME = home;
  // This removes the links, and does not follow them.
  process.on("exit", () => rmSync(home, { recursive: true, force: true }));
};
