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
    runs-on: ubuntu-24.04
    # The stages use Debian's packages. Faults need root, network namespaces and mounts.
    container:
      image: node:20.20.2-bookworm
      # The tests create overlay mounts in /tmp, which the container's own overlay file system does not support.
      # In its own cgroup namespace, the container could not limit the memory of a group.
      # Some tests keep a broker's data in /dev/shm, which has only 64 MB by default.
      options: --privileged --init --volume /tmp --cgroupns=host --shm-size=4g
      volumes:
        - /usr/local/lib/android:/android
    env:
      # A missing program or a failed download fails the job (scripts/ci/expected-skips.ts).
      NARU_CI_STRICT: 'true'
    steps:
      - name: Delete the runner's Android SDK, because only 14 GB of its disk are certain to be free
        if: inputs.mode != 'pull-request' && runner.environment == 'github-hosted'
        run: rm -rf /android/sdk
      - uses: actions/checkout@v5
        with:
          # The upgrade tests check out earlier releases.
          fetch-depth: 0
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Create the files of loop devices, because a container does not see those that the kernel adds later
        run: for n in $(seq 0 63); do [ -e "/dev/loop$n" ] || mknod -m 660 "/dev/loop$n" b 7 "$n"; done
      - uses: mamba-org/setup-micromamba@v3
      - run: apt-get update -qq && apt-get install -qq -y --no-install-recommends python3-venv
      - name: Install a current Python for the newest Ansible, and a kubectl that supports components
        if: inputs.mode != 'pull-request'
        run: micromamba create --yes --prefix "$PWD/.cache/conda" --channel conda-forge python kubernetes-client
      # Debian's Go is too old for the Go clients.
      - if: inputs.mode != 'pull-request'
        uses: actions/setup-go@v6
        with:
          go-version: stable
          cache: false
      - run: .ci/run ${{ inputs.mode }} ${{ inputs.stage }}
        # GitHub ends a job after 360 minutes. The rest is for the setup and the upload.
        timeout-minutes: 345
      - name: Upload JUnit reports and the logs of failures
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: reports-${{ inputs.mode }}-${{ inputs.stage }}
          path: .ci/reports/
          include-hidden-files: true
