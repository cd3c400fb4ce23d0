# Runs the stages of `.ci/run` as parallel jobs.
name: Pull request

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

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
          - tests
          - simulation
          - end-to-end
          - compatibility
          - docs
          - workflows
          - connect
          - oracles
          - seeds
          - damage
          - conformance
          - deploy
          - chaos
    uses: ./.github/workflows/stage.yml
    with:
      profile: pull-request
      stage: ${{ matrix.stage }}
