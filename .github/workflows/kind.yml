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
    # This image has Docker, kind, kubectl, Buildah and Go.
    runs-on: ubuntu-latest
    env:
      NARU_KUBE_CONFIG: /tmp/kind-config
      NARU_KUBE_CONTEXT: kind-naru
      NARU_KUBE_LOAD: kind load image-archive --name naru
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/setup-node@v4
        with:
          node-version: 24
      - run: npm ci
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
          docker export "$(docker create debian:12-slim)" | sudo tar -x -C /tmp/naru-deploy/debian-12-slim
      - name: Run the scenarios, none of which may be skipped
        shell: bash
        run: |
          sudo --preserve-env env "PATH=$PATH" node tests/deploy/main.ts ${{ inputs.parts }} | tee /tmp/scenarios.log
          grep --quiet ' 0 skipped$' /tmp/scenarios.log
      - name: Upload the commands and the logs of the pods
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: kubernetes-logs
          path: /tmp/naru-kubernetes/scenarios/*/*.log
