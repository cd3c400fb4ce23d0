# kubectl drain and the cluster's autoscaler evict one coordinator and one broker at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: naru-coordinator
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: coordinator
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: naru-broker
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: broker
