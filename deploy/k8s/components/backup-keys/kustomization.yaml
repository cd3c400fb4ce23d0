# Gives access keys to the pods that use the bucket. Requires the Secret naru-backup, and must follow the components
# backup and restore; see docs/operations/kubernetes-recovery.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

patches:
  - target:
      kind: StatefulSet
      labelSelector: naru-backup
    patch: |
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: AWS_SHARED_CREDENTIALS_FILE, value: /run/secrets/naru-backup/credentials}
      - op: add
        path: /spec/template/spec/containers/0/volumeMounts/-
        value: {name: backup, mountPath: /run/secrets/naru-backup, readOnly: true}
      - op: add
        path: /spec/template/spec/volumes/-
        value: {name: backup, secret: {secretName: naru-backup, defaultMode: 0440}}
