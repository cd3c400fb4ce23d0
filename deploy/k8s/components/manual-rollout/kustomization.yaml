# Applying a change restarts no coordinator and no broker. `naru kubernetes rollout` restarts them when that is safe.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target:
      kind: StatefulSet
      name: naru-(broker|coordinator)
    patch: |
      - {op: replace, path: /spec/updateStrategy, value: {type: OnDelete}}
