# For the tag that `npm run release:finish` creates: runs the release gate, attaches the files to a draft release, and
# publishes the npm packages and the image. CONTRIBUTING.md lists the variables and secrets.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - name: Check that the tag names the version of the packages
        run: test "$GITHUB_REF_NAME" = "v$(node -p "require('./package.json').version")"
      - name: Check that the version is marked as released
        run: test "$(node -p "require('./scripts/release/notes.ts').stateOf('${GITHUB_REF_NAME#v}')")" = released
      - id: list
        run: node -p "'stages=' + JSON.stringify(require('./scripts/ci/gates.ts').gates.release.map(({ name }) => name))" >> "$GITHUB_OUTPUT"

  gate:
    needs: plan
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.plan.outputs.stages) }}
    uses: ./.github/workflows/stage.yml
    with:
      mode: release
      stage: ${{ matrix.stage }}

  explore:
    needs: plan
    uses: ./.github/workflows/stage.yml
    with:
      mode: explore --minutes 120

  macos:
    needs: plan
    uses: ./.github/workflows/macos.yml

  kubernetes:
    needs: plan
    uses: ./.github/workflows/kind.yml
    with:
      parts: kubernetes-install

  release:
    needs: [gate, explore, macos, kubernetes]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      - run: npm run release
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: release/
      - run: gh release create "$GITHUB_REF_NAME" release/* --draft --verify-tag --notes "See docs/releases/${GITHUB_REF_NAME#v}.md."
        env:
          GH_TOKEN: ${{ github.token }}

  # A job of its own can be repeated with the same files, and runs no install script of a dependency beside the tokens.
  publish:
    needs: release
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - uses: actions/download-artifact@v6
        with:
          name: release
          path: release/
      - run: npm run release:publish
        env:
          NPM_REGISTRY: ${{ vars.NPM_REGISTRY }}
          NPM_PACKAGES: ${{ vars.NPM_PACKAGES }}
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          IMAGE_NAME: ${{ vars.IMAGE_NAME }}
          IMAGE_USER: ${{ vars.IMAGE_USER }}
          IMAGE_TOKEN: ${{ secrets.IMAGE_TOKEN }}
          IMAGE_BASE: ${{ vars.IMAGE_BASE }}
