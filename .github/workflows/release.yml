# Builds the archives and the npm packages for a tag such as v0.3.0, and attaches them to a draft release.
name: Release

on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  gate:
    uses: ./.github/workflows/stage.yml
    with:
      mode: release

  explore:
    uses: ./.github/workflows/stage.yml
    with:
      mode: explore --minutes 120

  macos:
    uses: ./.github/workflows/macos.yml

  kubernetes:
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
      - name: Check that the tag names the version of the packages
        run: test "$GITHUB_REF_NAME" = "v$(node -p "require('./package.json').version")"
      - run: npm ci
      - run: npm run release
      - uses: actions/upload-artifact@v6
        with:
          name: release
          path: release/
      - run: gh release create "$GITHUB_REF_NAME" release/* --draft --verify-tag --notes "See docs/releases/${GITHUB_REF_NAME#v}.md."
        env:
          GH_TOKEN: ${{ github.token }}
