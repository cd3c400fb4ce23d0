# One load balancer per broker, for clients outside Kubernetes. Clients connect to broker-N.DOMAIN:9098, or to port
# 9094 on a plaintext cluster. Each DNS name must point to its broker's load balancer. The kustomization that uses this
# component sets the domain:
#
#   configMapGenerator:
#     - name: naru-outside
#       literals: [domain=logs.example.com]
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - services.yaml
  - network-policy.yaml

# The three patches apply to plaintext brokers, to secured brokers and to migrating brokers, respectively.
patches:
  - target:
      kind: StatefulSet
      name: naru-broker
      labelSelector: '!naru-security'
    path: listener.yaml
  - target:
      kind: StatefulSet
      name: naru-broker
      labelSelector: naru-security=tls
    path: listener-tls.yaml
  - target:
      kind: StatefulSet
      name: naru-broker
      labelSelector: naru-security=changing
    path: listener-both.yaml
