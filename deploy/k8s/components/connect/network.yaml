apiVersion: v1
kind: Service
metadata:
  name: naru-connect
spec:
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: connect
  ports:
    - name: rest
      port: 8083
      targetPort: rest
---
apiVersion: v1
kind: Service
metadata:
  name: naru-workers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: connect
  ports:
    - name: rest
      port: 8083
      targetPort: rest
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: naru-connect
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: connect
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: rest
      from:
        - podSelector: {}
