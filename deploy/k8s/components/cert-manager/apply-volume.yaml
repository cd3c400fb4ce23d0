apiVersion: batch/v1
kind: Job
metadata:
  name: naru-apply
spec:
  template:
    spec:
      volumes:
        - name: authority
          secret:
            secretName: naru-broker-1
            items: [{key: ca.crt, path: ca.pem}]
