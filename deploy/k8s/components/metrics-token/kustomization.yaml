# Lets Prometheus read the metrics of a secured cluster that name topics, groups, users and connectors. Requires the
# Secret naru-metrics, and must follow the other components; see docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target:
      group: apps
      name: naru-(broker|connect|schema-registry)
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: metrics, mountPath: /run/secrets/naru-metrics, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: metrics, secret: {secretName: naru-metrics, defaultMode: 0440}}
  - target:
      kind: PodMonitor
      name: naru
    patch: |
      - op: add
        path: /spec/podMetricsEndpoints/0/authorization
        value: {credentials: {name: naru-metrics, key: token}}
