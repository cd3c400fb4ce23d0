# A Job that runs `naru apply` with the file cluster.yaml of the ConfigMap naru-apply, and with the passwords of the
# Secret naru-users. See docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - job.yaml

replacements:
  - source:
      kind: StatefulSet
      name: naru-broker
      fieldPath: spec.template.spec.containers.[name=broker].image
    targets:
      - select:
          kind: Job
          name: naru-apply
        fieldPaths: [spec.template.spec.containers.0.image]
