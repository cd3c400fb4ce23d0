# Enables TLS between nodes, and authentication and authorization for clients. Requires the Secrets
# naru-coordinator-certificates, naru-broker-certificates and naru-admin; see docs/operations/kubernetes.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - network-policy.yaml

configMapGenerator:
  - name: naru-broker
    behavior: merge
    files:
      - admin.properties

patches:
  - path: coordinator.yaml
  - path: broker.yaml
  - path: services.yaml
  - target:
      kind: StatefulSet
      name: naru-coordinator
    path: coordinator-settings.yaml
  - target:
      kind: StatefulSet
      name: naru-broker
    path: broker-settings.yaml

replacements:
  - source:
      kind: StatefulSet
      name: naru-broker
      fieldPath: spec.template.spec.containers.[name=broker].image
    targets:
      - select:
          kind: StatefulSet
          name: naru-broker
        fieldPaths: ['spec.template.spec.initContainers.[name=admin].image']
