# Fills the empty volumes of a new cluster from a backup. Requires the component backup and the ConfigMap naru-restore.
# Remove it when the brokers are ready; see docs/operations/kubernetes-recovery.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

configMapGenerator:
  - name: naru-coordinator
    behavior: merge
    files:
      - restore.sh

patches:
  - target:
      kind: StatefulSet
      name: naru-coordinator
    patch: |
      - {op: add, path: /metadata/labels/naru-backup, value: reads}
      - {op: add, path: /spec/template/spec/serviceAccountName, value: naru-backup}
      - {op: replace, path: /spec/template/spec/containers/0/command, value: [sh, /etc/naru/restore.sh]}
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: RESTORE_ARGUMENTS, valueFrom: {configMapKeyRef: {name: naru-restore, key: arguments}}}
  # A broker may download for a week before the kubelet restarts it.
  - target:
      kind: StatefulSet
      name: naru-broker
    patch: |
      - {op: replace, path: /spec/template/spec/containers/0/startupProbe/failureThreshold, value: 302400}
