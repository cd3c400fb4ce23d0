# The names differ from those of a cluster, so that applying this file in the wrong namespace replaces nothing.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-server
  labels: &labels
    app.kubernetes.io/name: naru-server
spec:
  serviceName: naru-server
  replicas: 1
  # The default policy never replaces a pod that a wrong setting keeps from starting.
  podManagementPolicy: Parallel
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: server
          image: naru
          command: [naru, server]
          args:
            - --override=log.dirs=/data/server
            # LOCAL serves `kubectl port-forward`, and the server's requests to itself.
            - --override=listeners=PLAINTEXT://:9092,LOCAL://127.0.0.1:19092
            - --override=advertised.listeners=PLAINTEXT://naru-server.$(POD_NAMESPACE).svc:9092,LOCAL://localhost:19092
            - --override=listener.security.protocol.map=PLAINTEXT:PLAINTEXT,LOCAL:PLAINTEXT
            - --override=inter.broker.listener.name=LOCAL
            - --override=metrics.host=
            - --override=metrics.port=9404
          env:
            - name: POD_NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
          ports:
            - name: clients
              containerPort: 9092
            - name: http
              containerPort: 9404
          # There is no readiness probe, because no other pod could serve the clients.
          startupProbe:
            httpGet: {path: /startupz, port: http}
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests:
              cpu: 100m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 10Gi
---
apiVersion: v1
kind: Service
metadata:
  name: naru-server
spec:
  selector:
    app.kubernetes.io/name: naru-server
  ports:
    - name: clients
      port: 9092
      targetPort: clients
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: naru-server
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: naru-server
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: clients
      from:
        - podSelector: {}
        - namespaceSelector:
            matchLabels:
              naru-clients: allowed
