# The checks that are too slow for every commit. CONTRIBUTING.md describes each of them.
name: nightly
on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
jobs:
  all-tests:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "20.20.2"
      # As root, the script installs the optional tools, and can inject disk and network faults.
      - run: sudo env "PATH=$PATH" .ci/run --all
  check:
    name: ${{ matrix.target }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - target: simulation:run
            args: random 1000
          - target: simulation:mutants
          - target: chaos:linearizability
            args: --rounds 5
          - target: chaos:availability
          - target: chaos:links
          - target: chaos:upgrade
          - target: bench:soak
          - target: e2e:openapi-check
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade check builds an earlier commit.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: "20.20.2"
      - uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - run: sudo apt-get update -qq && sudo apt-get install -y -qq iproute2 nftables protobuf-compiler
      - run: npm ci
      # Network faults need root, to create network namespaces.
      - run: sudo env "PATH=$PATH" FORBID_SKIPS=1 npx nx run ${{ matrix.target }} -- ${{ matrix.args }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ strategy.job-index }}
          path: .reports
          include-hidden-files: true
  compat-check:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "20.20.2"
      - run: npm ci && npm run compat-check
  chart-check:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "20.20.2"
      - run: >-
          conda create -y -q -p "$RUNNER_TEMP/kubernetes" --override-channels -c conda-forge
          etcd kubernetes-client kubernetes-helm kubernetes-server
      - run: npm ci
      - run: sudo env "PATH=$RUNNER_TEMP/kubernetes/bin:$PATH" npx nx run e2e:chart-check -- --forbid-pending
