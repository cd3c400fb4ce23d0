# bootstrap.servers=naru:9096. The plaintext ports remain because the migration to TLS needs them. They do not route to
# pods that accept only TLS.
apiVersion: v1
kind: Service
metadata:
  name: naru
spec:
  ports:
    - name: clients-tls
      port: 9096
      targetPort: clients-tls
---
apiVersion: v1
kind: Service
metadata:
  name: naru-brokers
spec:
  ports:
    - name: clients-tls
      port: 9096
      targetPort: clients-tls
    - name: brokers-tls
      port: 9097
      targetPort: brokers-tls
