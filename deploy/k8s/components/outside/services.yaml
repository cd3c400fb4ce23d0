# A broker listens on one of the two ports, or on both during the migration to TLS. The other port has no endpoint.
apiVersion: v1
kind: Service
metadata:
  name: naru-broker-1-outside
spec:
  type: LoadBalancer
  # Preserves the client's address, and routes directly to the broker's node.
  externalTrafficPolicy: Local
  # The plaintext listener has no authentication, so only private addresses may connect.
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: broker
    apps.kubernetes.io/pod-index: '1'
  ports:
    - name: outside
      port: 9094
      targetPort: outside
    - name: outside-tls
      port: 9098
      targetPort: outside-tls
---
apiVersion: v1
kind: Service
metadata:
  name: naru-broker-2-outside
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: broker
    apps.kubernetes.io/pod-index: '2'
  ports:
    - name: outside
      port: 9094
      targetPort: outside
    - name: outside-tls
      port: 9098
      targetPort: outside-tls
---
apiVersion: v1
kind: Service
metadata:
  name: naru-broker-3-outside
spec:
  type: LoadBalancer
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: broker
    apps.kubernetes.io/pod-index: '3'
  ports:
    - name: outside
      port: 9094
      targetPort: outside
    - name: outside-tls
      port: 9098
      targetPort: outside-tls
