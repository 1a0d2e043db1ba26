# All workflows name a release of Ubuntu, because the tests need its Redis 7.0 and its package names.
name: ci
on: [push, pull_request]
jobs:
  ok:
    runs-on: ubuntu-24.04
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
      # The runner already has Chrome and jq.
      - name: Install the optional test tools
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends redis-server redis-tools
          sudo systemctl stop redis-server
      - run: npm ci
      - run: pip install --requirement tools/e2e/requirements.txt
      - run: npm run ok
  # The scenarios take too long for a contributor's machine, unless replication has changed.
  simulation:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: "^26.15"
      - run: npm ci && npx nx run simulation:test
