name: ci
on: [push, pull_request]
jobs:
  ok:
    runs-on: ubuntu-latest
    strategy:
      fail-fast: false
      matrix:
        node: ["20.20.2", "22", "24"]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: ${{ matrix.node }}
      # The runner already has Chrome, which the dashboard tests use.
      - name: Install the optional test tools
        run: |
          sudo apt-get update -qq
          sudo apt-get install -y -qq --no-install-recommends \
            prometheus protobuf-compiler python3-protobuf \
            nginx haproxy \
            redis-server redis-tools python3-redis python3-django
          sudo systemctl stop prometheus redis-server nginx haproxy
      - run: npm ci
      - run: npm run ok
      - run: npx nx run simulation:run -- 2 20
      - run: npx nx run chaos:linearizability -- --rounds 1
