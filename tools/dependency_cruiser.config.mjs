// The import rules of the workspace, which `npm run lint` checks. Type-only imports count too.

/** The workspace packages that each package may import. No package imports a tool. */
const ALLOWED_IMPORTS = {
  api: [],
  protocol: ["api"],
  async: ["api"],
  store: ["api", "async", "protocol"],
  gossip: ["async", "protocol"],
  replication: ["api", "async", "protocol", "store"],
  resp: ["api", "async"],
  locking: ["api", "async"],
  client: ["api", "async", "locking"],
  docs: [],
  dashboard: ["api", "client"],
  server: [
    "api",
    "async",
    "locking",
    "protocol",
    "store",
    "gossip",
    "replication",
    "resp",
    "client",
    "dashboard",
    "docs",
  ],
};

/**
 * The folders and top-level files of a package, from top to bottom. Each may import only from the
 * lines below its own, so those that share a line are independent. Tests and scripts are exempt.
 */
const FOLDER_LAYERS = {
  replication: [
    ["mod.ts"],
    ["replicator.ts"],
    ["membership.ts", "node_status.ts"],
    ["components.ts", "request_coordinator.ts"],
    ["maintenance.ts", "handlers.ts"],
    ["status/", "changes/", "gate/"],
    ["rebalance/", "horizon/"],
    ["anti_entropy/", "backup/"],
    ["heartbeat/"],
    ["atomic/"],
    ["coordinator/"],
    ["context.ts"],
    ["hints/"],
    ["peers/"],
    ["replica/", "link/"],
    ["placement/"],
    ["rpc/"],
    ["events.ts"],
    ["paxos/", "peer.ts"],
  ],
  server: [
    ["main.ts", "mod.ts", "testing.ts"],
    ["cli/"],
    ["node/"],
    ["http/", "redis/"],
    ["services/"],
    ["limits/", "metrics/", "snapshot/"],
    ["core/"],
    ["access/"],
    ["options.ts"],
    ["options_schema.ts"],
    ["addresses.ts", "runtime.ts", "version.ts"],
  ],
  store: [
    ["mod.ts", "replica.ts"],
    ["versioned_map.ts"],
    ["incoming_snapshot.ts"],
    ["staged_store.ts", "salvage.ts"],
    ["storage/", "leveldb/", "map_options.ts"],
    ["database.ts", "directory/"],
    ["model/"],
    ["buffer_ring.ts", "checksum.ts", "store_error.ts"],
  ],
};

/** Tests and scripts, which may use the root's development dependencies. */
const DEVELOPMENT_CODE = ["_test[.]ts$", "/_test_[^/]*$", "/(scripts|testing)/"];

const layerRules = Object.entries(ALLOWED_IMPORTS).map(([name, allowed]) => ({
  name: `${name}-imports`,
  comment: `@dnd/${name} may import these workspace packages: ${allowed.join(", ") || "none"}.`,
  from: { path: `^packages/${name}/` },
  to: {
    path: "^node_modules/@dnd/",
    pathNot: `^node_modules/@dnd/(${[name, ...allowed].join("|")})/`,
  },
}));

const folderRules = Object.entries(FOLDER_LAYERS).flatMap(([name, lines]) => {
  const root = `^packages/${name}/`;
  const patternOf = (part) => root + part.replaceAll(".", "[.]") + (part.endsWith("/") ? "" : "$");

  const orderRules = lines.flatMap((line, index) =>
    line.map((part) => ({
      name: `${name}-layers`,
      comment: "Import only from lower lines of FOLDER_LAYERS. Move the code down, or pass it in.",
      from: { path: patternOf(part), pathNot: DEVELOPMENT_CODE },
      to: {
        path: lines
          .slice(0, index + 1)
          .flat()
          .map(patternOf),
        pathNot: patternOf(part),
      },
    })),
  );
  const unlistedRule = {
    name: `${name}-unlisted-layer`,
    comment: "Add the folder or file to FOLDER_LAYERS in tools/dependency_cruiser.config.mjs.",
    from: {},
    // A rule about modules also finds a file without imports. It needs a limit, which all meet.
    module: {
      path: `${root}.*[.]tsx?$`,
      pathNot: [...lines.flat().map(patternOf), "/node_modules/", ...DEVELOPMENT_CODE],
      numberOfDependentsLessThan: 100,
    },
  };
  return [...orderRules, unlistedRule];
});

const rules = [
  ...layerRules,
  ...folderRules,
  {
    name: "unlisted-package",
    comment: "Add the new package to ALLOWED_IMPORTS in tools/dependency_cruiser.config.mjs.",
    from: { path: "^packages/", pathNot: `^packages/(${Object.keys(ALLOWED_IMPORTS).join("|")})/` },
    to: {},
  },
  {
    name: "only-the-cli-imports-the-client",
    comment: "The server gets the definitions that it shares with the client from @dnd/api.",
    from: {
      path: "^packages/server/",
      pathNot: ["^packages/server/cli/", ...DEVELOPMENT_CODE],
    },
    to: { path: "^node_modules/@dnd/client/" },
  },
  {
    name: "leveldb-is-private",
    comment: "Use the interface in packages/store/database.ts.",
    from: { path: "^packages/", pathNot: ["^packages/store/leveldb/", ...DEVELOPMENT_CODE] },
    to: {
      path: ["^node_modules/classic-level/", "^packages/store/leveldb/"],
      pathNot: "/open_database[.]ts$",
    },
  },
  {
    name: "no-cycles",
    comment: "Move the shared code or types into a module that both sides can import.",
    from: {},
    to: { circular: true },
  },
  {
    name: "no-relative-package-imports",
    comment: "Import another package by its name, so that only its exports are reachable.",
    from: { path: "^((?:packages|tools)/[^/]+)/.*[.]tsx?$" },
    to: { path: "^(packages|tools)/", pathNot: "^$1/" },
  },
  {
    name: "no-undeclared-dependencies",
    comment: "Add the dependency to the package's package.json.",
    from: { path: "^packages/([^/]+)/", pathNot: DEVELOPMENT_CODE },
    to: {
      dependencyTypes: ["npm-no-pkg", "npm-unknown"],
      // dependency-cruiser also labels a peer as undeclared if it is in peerDependenciesMeta.
      dependencyTypesNot: ["npm-peer"],
      pathNot: "^node_modules/@dnd/$1/",
    },
  },
  {
    name: "no-dev-dependencies",
    comment: "Users do not install development dependencies. Only bundled code may import them.",
    from: {
      path: "^packages/.*[.]ts$",
      pathNot: [...DEVELOPMENT_CODE, "^packages/(dashboard|docs/site)/"],
    },
    to: { dependencyTypes: ["npm-dev"], dependencyTypesNot: ["npm", "npm-peer"] },
  },
  {
    name: "no-unresolvable",
    comment: "The import does not resolve. If it names a workspace package, build that first.",
    // These import tools that are installed on demand, or fail to resolve on purpose.
    from: {
      pathNot: [
        "^tools/on_demand/",
        "^packages/protocol/scripts/",
        "^tools/git_package/unbuilt[.]js$",
      ],
    },
    to: { couldNotResolve: true },
  },
];

export default {
  forbidden: rules.map((rule) => ({ ...rule, severity: "error" })),
  options: {
    exclude: {
      path: ["^(packages|tools)/[^/]+/dist/", "/testdata/", "^packages/protocol/generated/"],
    },
    doNotFollow: { path: "node_modules" },
    tsPreCompilationDeps: true,
    // Workspace packages then resolve under node_modules/@dnd, like any declared dependency.
    preserveSymlinks: true,
    enhancedResolveOptions: {
      exportsFields: ["exports"],
      conditionNames: ["import", "node", "default"],
    },
  },
};
