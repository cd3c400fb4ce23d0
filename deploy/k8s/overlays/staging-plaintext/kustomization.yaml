# Like "staging", but in plaintext: kubectl apply -k deploy/k8s/overlays/staging-plaintext
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: naru-staging

resources:
  - ../../base

patches:
  - path: coordinator.yaml
  - path: broker.yaml
