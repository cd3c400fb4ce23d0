# Like "staging", but in plaintext: kubectl apply -k deploy/k8s/overlays/staging-plaintext
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: naru-staging

resources:
  - ../../base

patches:
  - path: coordinator.yaml
  - path: broker.yaml
  # Later arguments take precedence over earlier ones and over broker.properties.
  - target:
      kind: StatefulSet
      name: naru-broker
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --override}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: log.retention.hours=24}
