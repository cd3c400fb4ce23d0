apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-coordinator
spec:
  template:
    spec:
      containers:
        - name: coordinator
          volumeMounts:
            - name: certificates
              mountPath: /run/secrets/naru-coordinator-certificates
              readOnly: true
      volumes:
        # All pods of a StatefulSet mount the same Secret, so they can read each other's keys.
        - name: certificates
          secret:
            secretName: naru-coordinator-certificates
            defaultMode: 0440
