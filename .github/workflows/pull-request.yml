# Runs the stages of `.ci/run` as parallel jobs.
name: Pull request

on:
  pull_request:
  push:
    branches: [main]

concurrency:
  group: pull-request-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

permissions:
  contents: read

jobs:
  stages:
    name: ${{ matrix.stage }}
    strategy:
      fail-fast: false
      matrix:
        stage:
          - static
          - tests
          - simulation
          - system
          - conformance
          - chaos
          - compatibility
          - connect
          - site
          - seeds
    uses: ./.github/workflows/stage.yml
    with:
      mode: pull-request
      stage: ${{ matrix.stage }}

  # The slow tests and mutants of the changed parts.
  changes:
    if: github.event_name == 'pull_request'
    uses: ./.github/workflows/stage.yml
    with:
      mode: --since=${{ github.event.pull_request.base.sha }}

  macos:
    uses: ./.github/workflows/macos.yml
