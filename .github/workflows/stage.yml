# Runs one stage of scripts/ci/profiles.ts. `.ci/run PROFILE STAGE` does the same on any machine.
name: Stage

on:
  workflow_call:
    inputs:
      profile:
        type: string
        required: true
      stage:
        type: string
        required: true

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-latest
    # The stages use Debian's packages. Faults need root, network namespaces and mounts.
    container:
      image: node:20-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests check out earlier releases.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - if: inputs.stage == 'workflows'
        uses: mamba-org/setup-micromamba@v2
      - name: Install dependencies and system packages
        run: .ci/setup ${{ inputs.profile }} ${{ inputs.stage }}
      - name: Run ${{ inputs.stage }}
        run: node_modules/.bin/node scripts/ci.ts ${{ inputs.profile }} ${{ inputs.stage }}
      - name: Upload JUnit reports and the logs of failures
        if: always()
        uses: actions/upload-artifact@v4
        with:
          name: reports-${{ inputs.profile }}-${{ inputs.stage }}
          path: .ci/reports/
          include-hidden-files: true
