# Publishes the packages, the image and the chart. After a failure, start a new run: it skips what
# has been tagged or published, and completes the rest.
#
# npm trusts this workflow by the name of its file, so no token is stored. CONTRIBUTING.md says how
# to set that up, and how to publish the first version of a package.
name: release
on:
  workflow_dispatch:
concurrency: release
permissions:
  contents: read
jobs:
  check:
    if: github.ref_name == github.event.repository.default_branch
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v7
        with:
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
      - name: Check that a new protocol revision is announced
        run: |
          latest="$(git describe --tags --abbrev=0 --match 'server@*' || echo HEAD)"
          revision() {
            git show "$1:packages/protocol/protocol_version.ts" |
              grep -oP 'const PROTOCOL_REVISION\b.*= \K\d+'
          }
          old="$(revision "$latest")"
          new="$(revision HEAD)"
          if [ "$old" != "$new" ] && ! git log --format=%s "$latest..HEAD" -- packages/server | grep -P '^(feat|fix)(\(.+\))?!: .*(?i:revision)'; then
            echo "::error::Announce the new revision in packages/server, as 'feat!: raise the protocol revision'"
            exit 1
          fi
      - run: FORBID_SKIPS=1 npx nx run chaos:upgrade
      - run: FORBID_SKIPS=1 npx nx run e2e:release-rehearsal
  release:
    needs: check
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    permissions:
      contents: write
      packages: write
      # npm exchanges this identity for a short-lived token of each package.
      id-token: write
    steps:
      - uses: actions/checkout@v7
        with:
          # Versions and changelogs come from the tags, and the commits since them.
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: "^26.15"
      - run: npm ci
      - name: Commit and tag the versions and changelogs
        run: |
          git config user.name "github-actions[bot]"
          git config user.email "41898282+github-actions[bot]@users.noreply.github.com"
          node tools/release/tag.mjs
          git push --atomic --follow-tags
          echo "VERSION=$(jq -r .version packages/server/package.json)" >> "$GITHUB_ENV"
          echo "IMAGE=ghcr.io/${GITHUB_REPOSITORY,,}" >> "$GITHUB_ENV"
      - name: Publish the packages
        run: npx nx release publish
      - name: Log in to the container registry
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - name: Publish the image
        run: |
          if ! docker pull "$IMAGE:$VERSION"; then
            docker build -f tools/deploy/Dockerfile -t "$IMAGE:$VERSION" \
              --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" .
            docker push "$IMAGE:$VERSION"
          fi
          docker tag "$IMAGE:$VERSION" "$IMAGE:latest"
          docker push "$IMAGE:latest"
      - name: Publish the chart
        run: |
          if ! helm show chart "oci://$IMAGE/charts/dnd" --version "$VERSION"; then
            sed -i "s|^  repository: dnd$|  repository: $IMAGE|" tools/deploy/helm/dnd/values.yaml
            helm template tools/deploy/helm/dnd | grep -F "$IMAGE:$VERSION"
            helm package tools/deploy/helm/dnd
            helm push "dnd-$VERSION.tgz" "oci://$IMAGE/charts"
          fi
