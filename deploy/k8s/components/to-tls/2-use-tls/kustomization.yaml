# Step 2 of the migration to TLS: nodes use TLS, and still accept plaintext connections. Step 3 is the component
# "secured".
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

components:
  - ../both

patches:
  - target:
      kind: StatefulSet
      name: naru-broker
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/args/-
        value: --override=inter.broker.former.listener.name=INTERNAL
