# Workers have no disk, but they forward requests to each other and need names that their certificate can list.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-connect
  labels: &labels
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: connect
spec:
  replicas: 2
  serviceName: naru-workers
  ordinals:
    start: 1
  podManagementPolicy: Parallel
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      containers:
        - name: connect
          image: naru
          command: [naru, connect]
          args:
            - --config=/etc/naru/connect.properties
            - --override=rest.advertised.host.name=$(POD_NAME).naru-workers
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          ports:
            - name: rest
              containerPort: 8083
            - name: http
              containerPort: 9406
          # /health fails while the brokers are unreachable, which a restart of the worker would not repair.
          startupProbe:
            httpGet: {path: /metrics, port: http}
            periodSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {path: /metrics, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests:
              cpu: 500m
              memory: 1Gi
            limits:
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: settings
              mountPath: /etc/naru
              readOnly: true
            - name: credentials
              mountPath: /run/secrets/naru-connect
              readOnly: true
            - name: temporary
              mountPath: /tmp
      volumes:
        - name: settings
          configMap:
            name: naru-connect
        - name: credentials
          secret:
            secretName: naru-connect
            defaultMode: 0440
        - name: temporary
          emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: naru-connect
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: naru
      app.kubernetes.io/component: connect
