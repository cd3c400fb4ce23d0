# A small cluster in one zone: kubectl apply -k deploy/k8s/overlays/staging
# docs/operations/kubernetes.md describes the required Secrets.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: naru-staging

resources:
  - ../staging-plaintext

components:
  - ../../components/secured
  - ../../components/secured-from-the-start
