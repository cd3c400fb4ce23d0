# One server for development, without replication, TLS or authentication: docs/operations/kubernetes-clients.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - server.yaml

labels:
  - pairs:
      app.kubernetes.io/part-of: naru

images:
  - name: naru
    newTag: 0.10.0
