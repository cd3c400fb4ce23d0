# The TLS listeners admit the same pods as the plaintext listeners.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: naru-broker-tls
spec:
  podSelector: &brokers
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: broker
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: clients-tls
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              naru-clients: allowed
    - ports:
        - port: brokers-tls
      from:
        - podSelector: *brokers
