apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: naru-coordinator
  labels: &labels
    app.kubernetes.io/name: naru
    app.kubernetes.io/component: coordinator
spec:
  serviceName: naru-coordinators
  replicas: 3
  # A pod's ordinal is its node.id. Ordinals start at 1.
  ordinals:
    start: 1
  # A coordinator becomes ready only when a majority is running, so the pods must start in parallel.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: 5
  persistentVolumeClaimRetentionPolicy:
    whenDeleted: Retain
    whenScaled: Retain
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
    spec:
      # Covers the wait in before-stop.mjs, plus 10 seconds for the shutdown.
      terminationGracePeriodSeconds: 90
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
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: *labels
      containers:
        - name: coordinator
          image: naru
          command: [naru, coordinator]
          args:
            - --config
            - /etc/naru/coordinator.properties
            - --override
            - node.id=$(POD_NUMBER)
            - --override
            - host.id=$(NODE_NAME)
          env:
            - name: NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: POD_NUMBER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
          ports:
            - name: clients
              containerPort: 2181
            - name: peers
              containerPort: 2888
            - name: http
              containerPort: 9405
          startupProbe:
            httpGet:
              path: /startupz
              port: http
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet:
              path: /livez
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              exec:
                command: [node, /etc/naru/before-stop.mjs, '9405', '60']
          resources:
            requests:
              cpu: 250m
              memory: 512Mi
            limits:
              memory: 512Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: settings
              mountPath: /etc/naru
              readOnly: true
            - name: data
              mountPath: /data
      volumes:
        - name: settings
          configMap:
            name: naru-coordinator
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 5Gi
