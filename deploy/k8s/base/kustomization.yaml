# Three coordinators and three brokers. Deploy an overlay, not this folder: docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - coordinator.yaml
  - broker.yaml
  - services.yaml
  - disruption-budgets.yaml
  - network-policies.yaml

# The names of generated ConfigMaps contain a hash of their contents, so changing a file triggers a rolling restart.
# Flux would take the ${…} in these files for its own variables.
configMapGenerator:
  - name: naru-coordinator
    files:
      - coordinator.properties
      - before-stop.mjs
    options:
      annotations:
        kustomize.toolkit.fluxcd.io/substitute: disabled
  - name: naru-broker
    files:
      - broker.properties
      - before-stop.mjs
    options:
      annotations:
        kustomize.toolkit.fluxcd.io/substitute: disabled

labels:
  - pairs:
      app.kubernetes.io/part-of: naru

images:
  - name: naru
    newTag: 0.10.0
