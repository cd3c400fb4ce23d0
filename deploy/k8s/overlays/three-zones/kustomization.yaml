# For production, with a coordinator and a broker in each of three zones: kubectl apply -k deploy/k8s/overlays/three-zones
# docs/operations/kubernetes.md describes the required Secrets.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: naru

resources:
  - ../three-zones-plaintext

components:
  - ../../components/secured
  - ../../components/secured-from-the-start
