apiVersion: v1
kind: Service
metadata:
  name: naru-schema-registry
spec:
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: schema-registry
  ports:
    - name: rest
      port: 8081
      targetPort: rest
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: naru-schema-registry
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: schema-registry
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: rest
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              naru-clients: allowed
