name: release
on:
  workflow_dispatch:
    inputs:
      first-release:
        description: No package has a release tag yet
        type: boolean
        default: false
concurrency: release
permissions:
  contents: write
jobs:
  release:
    if: github.ref_name == github.event.repository.default_branch
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          # Versions and changelogs come from the tags, and the commits since them.
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: "20.20.2"
          registry-url: https://registry.npmjs.org
      # No package manager has this tool of the migration guide.
      - name: Install RedisShake
        run: |
          mkdir "$RUNNER_TEMP/redis-shake"
          gh release download v4.2.0 --repo tair-opensource/RedisShake \
            --pattern '*linux-amd64.tar.gz' --output - | tar -xz -C "$RUNNER_TEMP/redis-shake"
          echo "$RUNNER_TEMP/redis-shake" >> "$GITHUB_PATH"
        env:
          GH_TOKEN: ${{ github.token }}
      - name: Run every test, and fail if one is skipped
        run: |
          sudo env "PATH=$PATH" FORBID_SKIPS=1 .ci/run --all
          sudo chown -R "$USER" .
      - run: npm run compat-check
      - name: Commit and tag the versions and changelogs
        run: |
          git config user.name "github-actions[bot]"
          git config user.email "41898282+github-actions[bot]@users.noreply.github.com"
          npx nx release --skip-publish ${{ inputs.first-release && '--first-release' || '' }}
          git push --atomic --follow-tags
      - name: Publish
        run: npx nx release publish
        env:
          NODE_AUTH_TOKEN: ${{ secrets.NPM_TOKEN }}
