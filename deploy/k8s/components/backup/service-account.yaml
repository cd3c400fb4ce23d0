apiVersion: v1
kind: ServiceAccount
metadata:
  name: naru-backup
  labels:
    app.kubernetes.io/part-of: naru
automountServiceAccountToken: false
