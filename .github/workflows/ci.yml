# All workflows name a release of Ubuntu, because the tests need its Redis 7.0 and its package names.
name: ci
on: [push, pull_request]
jobs:
  ok:
    runs-on: ubuntu-24.04
    strategy:
      fail-fast: false
      matrix:
        node: ["20.20.2", "22", "24"]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
      # The runner already has Chrome, Go and jq.
      - name: Install the optional test tools
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends \
            redis-server redis-tools python3-redis python3-django
          sudo systemctl stop redis-server
      - run: npm ci
      - run: npm run ok
  # The scenarios take too long for a contributor's machine, unless replication has changed.
  simulation:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: "24"
      - run: npm ci && npx nx run simulation:test
