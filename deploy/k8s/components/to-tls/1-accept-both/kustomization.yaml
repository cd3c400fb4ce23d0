# Step 1 of the migration to TLS: nodes accept TLS connections, but do not open any yet.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
  - ../both

patches:
  - target:
      kind: StatefulSet
      name: naru-broker
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=inter.broker.listener.name=INTERNAL}
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --override=coordinator.security.protocol=PLAINTEXT
      - op: add
        path: /spec/template/spec/initContainers/0/args/-
        value: --override=coordinator.security.protocol=PLAINTEXT
      # These two settings are invalid for a plaintext connection.
      - {op: add, path: /spec/template/spec/initContainers/0/args/-, value: --override=ssl.keystore.location=}
      - {op: add, path: /spec/template/spec/initContainers/0/args/-, value: --override=ssl.truststore.location=}
  - target:
      kind: StatefulSet
      name: naru-coordinator
    patch: |
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --override=security.protocol=PLAINTEXT}
