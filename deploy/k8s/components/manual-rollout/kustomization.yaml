# Applying a change restarts no coordinator and no broker. `naru kubernetes rollout` restarts them when that is safe.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target:
      kind: StatefulSet
      name: naru-(broker|coordinator)
    patch: |
      - {op: replace, path: /spec/updateStrategy, value: {type: OnDelete}}
  # Until then, the pods need the previous ConfigMaps, which Argo CD and Flux would delete at once.
  - target:
      kind: ConfigMap
      name: naru-(broker|coordinator)
    patch: |
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: any
        annotations:
          argocd.argoproj.io/compare-options: IgnoreExtraneous
          argocd.argoproj.io/sync-options: Prune=false
          kustomize.toolkit.fluxcd.io/prune: disabled
