# The checks that are too slow for every commit. CONTRIBUTING.md describes each of them.
name: nightly
on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
jobs:
  all-tests:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "^26.15"
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      # As root, the script installs the optional tools, and can inject disk and network faults.
      - run: sudo env "PATH=$PATH" .ci/run --all
  check:
    name: ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        target:
          - simulation:run -- random 1000
          - simulation:mutants
          - chaos:linearizability -- --rounds 5
          - chaos:linearizability -- --redis-cluster
          - chaos:file-copy
          - chaos:availability
          - chaos:recovery
          - chaos:links
          - chaos:upgrade
          - bench:soak
          - e2e:openapi-check
          - e2e:release-rehearsal
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade check builds an earlier commit.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: "^26.15"
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq iproute2 nftables protobuf-compiler
      - run: npm ci
      # Network faults need root, to create network namespaces.
      - run: sudo env "PATH=$PATH" FORBID_SKIPS=1 npx nx run ${{ matrix.target }}
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: reports-${{ strategy.job-index }}
          path: .reports
          include-hidden-files: true
  compat-check:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "^26.15"
      - run: npm ci && npm run compat-check
  chart-check:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "^26.15"
      - run: >-
          conda create -y -q -p "$RUNNER_TEMP/kubernetes" --override-channels -c conda-forge
          etcd kubernetes-client kubernetes-helm kubernetes-server
      - run: npm ci
      - run: sudo env "PATH=$RUNNER_TEMP/kubernetes/bin:$PATH" npx nx run e2e:chart-check -- --forbid-pending
