# Protects a running plaintext cluster if secured manifests are applied to it by mistake. Its first pods would restart
# with TLS only and could never reach the others. Selectors are immutable, so changing the selector makes Kubernetes
# reject the whole StatefulSet update. docs/operations/kubernetes.md describes the migration to TLS.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target:
      kind: StatefulSet
      name: naru-(broker|coordinator)
    patch: |
      - {op: add, path: /spec/selector/matchLabels/naru-security, value: tls}
      - {op: add, path: /spec/template/metadata/labels/naru-security, value: tls}
