# Runs the brokers with the ServiceAccount naru-backup, to which your cloud can grant access to a bucket. Connect does
# not share it. See docs/operations/kubernetes-recovery.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - service-account.yaml

patches:
  - target:
      kind: StatefulSet
      name: naru-broker
    patch: |
      - {op: add, path: /metadata/labels/naru-backup, value: writes}
      - {op: add, path: /spec/template/spec/serviceAccountName, value: naru-backup}
