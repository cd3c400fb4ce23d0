apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-coordinator
spec:
  template:
    spec:
      containers:
        - name: coordinator
          resources:
            requests:
              cpu: 50m
