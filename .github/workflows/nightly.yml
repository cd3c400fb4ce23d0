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

  macos:
    uses: ./.github/workflows/macos.yml
