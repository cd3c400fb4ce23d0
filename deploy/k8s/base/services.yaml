# DNS names for individual coordinators and brokers. The names resolve before a pod is ready. Otherwise coordinators
# could not find each other in a cold start, and a broker that is not ready could not replicate.
apiVersion: v1
kind: Service
metadata:
  name: naru-coordinators
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: coordinator
  ports:
    - name: clients
      port: 2181
      targetPort: clients
    - name: peers
      port: 2888
      targetPort: peers
---
apiVersion: v1
kind: Service
metadata:
  name: naru-brokers
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: broker
  ports:
    - name: clients
      port: 9092
      targetPort: clients
    - name: brokers
      port: 9093
      targetPort: brokers
---
# bootstrap.servers=naru:9092. Clients then connect to the individual brokers.
apiVersion: v1
kind: Service
metadata:
  name: naru
spec:
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: broker
  ports:
    - name: clients
      port: 9092
      targetPort: clients
