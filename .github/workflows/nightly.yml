# Runs the stages of `.ci/run nightly` as parallel jobs.
name: Nightly

on:
  schedule:
    - cron: '17 1 * * *'
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  stages:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage:
          - tests
          - simulation
          - end-to-end
          - compatibility
          - docs
          - workflows
          - comparison
          - exhaustive
          - slow
          - streams
          - connect
          - partitions
          - kept-seeds
          - seeds
          - daily-seeds
          - damage
          - mutants
          - fuzz
          - conformance
          - deploy
          - chaos
    uses: ./.github/workflows/stage.yml
    with:
      profile: nightly
      stage: ${{ matrix.stage }}

  # `npm test` must need nothing but Node.
  macos:
    runs-on: macos-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: npm install --no-save --no-audit --no-fund
      - run: npm test
