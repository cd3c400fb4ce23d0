# Plaintext listeners have no authentication, so these rules control access. The kubelet's probes are always allowed.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: naru-coordinator
spec:
  podSelector: &coordinators
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: coordinator
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: clients
      from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: naru
    - ports:
        - port: peers
      from:
        - podSelector: *coordinators
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: naru-broker
spec:
  podSelector: &brokers
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: broker
  policyTypes: [Ingress]
  ingress:
    # Clients: the pods of this namespace, and of namespaces with the label naru-clients=allowed.
    - ports:
        - port: clients
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              naru-clients: allowed
    - ports:
        - port: brokers
      from:
        - podSelector: *brokers
