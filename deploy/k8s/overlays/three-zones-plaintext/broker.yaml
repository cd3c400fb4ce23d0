apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-broker
spec:
  template:
    spec:
      containers:
        - name: broker
          # Memory beyond 2 GiB serves as page cache for consumers that are caught up.
          resources:
            requests:
              memory: 8Gi
            limits:
              memory: 8Gi
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 200Gi
