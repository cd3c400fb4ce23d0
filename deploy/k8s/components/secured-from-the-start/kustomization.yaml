# Keeps a running cluster without TLS as it is, if it gets the manifests of a secured one by mistake. Its first pods
# would restart, speak only TLS, and never find the others. Kubernetes refuses every change of a selector, and with it
# the whole change of the StatefulSet. docs/operations/kubernetes.md has the way from the one to the other.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target:
      kind: StatefulSet
      name: naru-(broker|coordinator)
    patch: |
      - {op: add, path: /spec/selector/matchLabels/naru-security, value: tls}
      - {op: add, path: /spec/template/metadata/labels/naru-security, value: tls}
