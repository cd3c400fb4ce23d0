# Runs one stage of scripts/ci/profiles.ts. `.ci/run PROFILE STAGE` does the same on any machine.
name: Stage

on:
  workflow_call:
    inputs:
      profile:
        type: string
        required: true
      stage:
        description: By default, all stages run.
        type: string
        default: ''

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    # The stages use Debian's packages. Faults need root, network namespaces and mounts.
    container:
      image: node:20-bookworm
      # The tests create overlay mounts in /tmp, which the container's own overlay file system does not support.
      options: --privileged --init --volume /tmp
    env:
      # A missing program or a failed download fails the job (scripts/ci/expected-skips.ts).
      NARU_CI_STRICT: 'true'
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests check out earlier releases.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - run: apt-get update -qq && apt-get install -qq -y --no-install-recommends python3-venv prometheus-node-exporter
      - name: Install a current Python for the newest Ansible, and a kubectl that supports components
        if: inputs.stage == 'deploy' || inputs.stage == 'end-to-end' || inputs.stage == ''
        run: micromamba create --yes --prefix "$PWD/.cache/conda" --channel conda-forge python kubernetes-client
      # Debian's Go is too old for Kubernetes and for the Go clients.
      - if: inputs.profile == 'nightly'
        uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - name: Install dependencies and system packages
        run: .ci/setup ${{ inputs.profile }} ${{ inputs.stage }}
      - name: Run ${{ inputs.stage }}
        run: node_modules/.bin/node scripts/ci.ts ${{ inputs.profile }} ${{ inputs.stage }}
      - name: Upload JUnit reports, the record of checks and the logs of failures
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ inputs.profile }}-${{ inputs.stage }}
          path: .ci/reports/
          include-hidden-files: true
