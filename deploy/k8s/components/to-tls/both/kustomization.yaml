# Shared by steps 1 and 2 of the migration to TLS: all nodes accept both TLS and plaintext connections.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
  - ../../secured

patches:
  - path: broker.yaml
  - target:
      kind: StatefulSet
      name: naru-broker
    path: broker-settings.yaml
  - target:
      kind: StatefulSet
      name: naru-coordinator
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=port.unification=true}
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=network.trusted=true}
