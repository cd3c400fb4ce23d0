# Like "three-zones", but in plaintext: kubectl apply -k deploy/k8s/overlays/three-zones-plaintext
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: naru

resources:
  - ../../base

patches:
  # A pod stays pending if no zone or node is free. The cluster would not survive the loss of a zone with two pods.
  - target:
      kind: StatefulSet
    patch: |
      - op: replace
        path: /spec/template/spec/topologySpreadConstraints/0/whenUnsatisfiable
        value: DoNotSchedule
      - op: add
        path: /spec/template/spec/topologySpreadConstraints/0/minDomains
        value: 3
      - op: replace
        path: /spec/template/spec/topologySpreadConstraints/1/whenUnsatisfiable
        value: DoNotSchedule
  - path: broker.yaml
