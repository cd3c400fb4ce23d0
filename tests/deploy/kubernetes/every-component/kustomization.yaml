# A user's own kustomization, as docs/operations/kubernetes.md shows it, with every component.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: naru

resources:
  - ../../../../deploy/k8s/overlays/three-zones

components:
  - ../../../../deploy/k8s/components/pod-monitor
  - ../../../../deploy/k8s/components/outside
  - ../../../../deploy/k8s/components/metrics-token

configMapGenerator:
  - name: naru-outside
    literals:
      - domain=logs.example.com
