# Two instances of the schema registry for a secured cluster. Requires the Secret naru-schema-registry; see
# docs/connect/deployment.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - pods.yaml
  - network.yaml

configMapGenerator:
  - name: naru-schema-registry
    files:
      - schema-registry.properties
    options:
      annotations:
        kustomize.toolkit.fluxcd.io/substitute: disabled

patches:
  - target:
      kind: StatefulSet
      name: naru-broker
    path: console.yaml

replacements:
  - source:
      kind: StatefulSet
      name: naru-broker
      fieldPath: spec.template.spec.containers.[name=broker].image
    targets:
      - select:
          kind: Deployment
          name: naru-schema-registry
        fieldPaths: [spec.template.spec.containers.0.image]
