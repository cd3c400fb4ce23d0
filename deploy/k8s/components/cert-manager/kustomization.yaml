# Replaces the Secrets naru-coordinator-certificates and naru-broker-certificates with certificates from cert-manager
# 1.15 or later.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - certificates.yaml

patches:
  - target:
      kind: StatefulSet
      name: naru-coordinator
    path: coordinator-volume.yaml
  - target:
      kind: StatefulSet
      name: naru-broker
    path: broker-volume.yaml
  - target:
      kind: Job
      name: naru-apply
    path: apply-volume.yaml

# Some names in the certificates contain the namespace, which is taken from the overlay.
replacements:
  - source:
      kind: StatefulSet
      name: naru-broker
      fieldPath: metadata.namespace
    targets:
      - select: &certificates
          kind: Certificate
        reject: &authority
          - name: naru-authority
        fieldPaths: [spec.dnsNames.0]
        options: {delimiter: ., index: 2}
      - select: *certificates
        reject: *authority
        fieldPaths: [spec.dnsNames.1]
        options: {delimiter: ., index: 1}
