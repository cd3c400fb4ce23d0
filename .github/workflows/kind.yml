# Runs the scenarios for Kubernetes on kind, because the tests' own cluster needs cgroup v1, which hosted runners lack.
name: Kubernetes

on:
  workflow_call:
    inputs:
      parts:
        description: Parts of npm run test:deploy.
        type: string
        required: true

permissions:
  contents: read

jobs:
  kind:
    # This image has Docker, kubectl, Buildah and Go.
    runs-on: ubuntu-24.04
    env:
      NARU_KUBE_CONFIG: /tmp/kind-config
      NARU_KUBE_CONTEXT: kind-naru
      NARU_KUBE_LOAD: kind load image-archive --name naru
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm ci
      - name: Install kind, whose version selects the image of the nodes
        run: |
          GOBIN="$RUNNER_TEMP/bin" go install sigs.k8s.io/kind@v0.32.0
          echo "$RUNNER_TEMP/bin" >> "$GITHUB_PATH"
      - name: Start a cluster with three workers
        run: |
          kind create cluster --name naru --kubeconfig "$NARU_KUBE_CONFIG" --wait 5m --config - <<END
          kind: Cluster
          apiVersion: kind.x-k8s.io/v1alpha4
          nodes: [{role: control-plane}, {role: worker}, {role: worker}, {role: worker}]
          END
      - name: Unpack the base image
        run: |
          sudo mkdir -p /tmp/naru-deploy/debian-12-slim
          docker export "$(docker create debian:12.12-slim)" | sudo tar -x -C /tmp/naru-deploy/debian-12-slim
      - name: Run the scenarios, none of which may be skipped
        shell: bash
        timeout-minutes: 240
        run: |
          sudo env "PATH=$PATH" "NARU_KUBE_CONFIG=$NARU_KUBE_CONFIG" "NARU_KUBE_CONTEXT=$NARU_KUBE_CONTEXT" \
            "NARU_KUBE_LOAD=$NARU_KUBE_LOAD" node tests/deploy/main.ts ${{ inputs.parts }} | tee /tmp/scenarios.log
          grep --quiet ' 0 skipped$' /tmp/scenarios.log
      - name: Upload the commands and the logs of the pods
        if: failure()
        uses: actions/upload-artifact@v6
        with:
          name: kubernetes-logs
          path: /tmp/naru-kubernetes/scenarios/*/*.log
