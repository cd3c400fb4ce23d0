# Runs `.ci/run MODE STAGE`, which does the same on any machine.
name: Stage

on:
  workflow_call:
    inputs:
      mode:
        description: A gate, explore or --since.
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
      - run: apt-get update -qq && apt-get install -qq -y --no-install-recommends python3-venv
      - name: Install a current Python for the newest Ansible, and a kubectl that supports components
        if: inputs.stage == ''
        run: micromamba create --yes --prefix "$PWD/.cache/conda" --channel conda-forge python kubernetes-client
      # Debian's Go is too old for the Go clients.
      - if: startsWith(inputs.mode, 'explore')
        uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - run: .ci/run ${{ inputs.mode }} ${{ inputs.stage }}
      - name: Upload JUnit reports and the logs of failures
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ inputs.mode }}-${{ inputs.stage }}
          path: .ci/reports/
          include-hidden-files: true
